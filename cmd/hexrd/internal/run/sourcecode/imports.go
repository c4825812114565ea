package sourcecode

import (
	"bytes"
	"iter"
	"strings"
)

const importKeyword = "import"

// imports yields each module that Python source imports, with the names that it takes from the module. Relative modules start with
// dots. Every start runs this on the whole project, so it jumps from one keyword to the next instead of tokenizing.
func imports(source []byte) iter.Seq2[string, []string] {
	return func(yield func(string, []string) bool) {
		for rest, at := source, nextImport(source); at >= 0; at = nextImport(rest) {
			from := importedFrom(rest[:at])
			var names []string
			if names, rest = importedNames(rest[at+len(importKeyword):]); from != "" {
				if !yield(from, names) {
					return
				}
				continue
			}
			for _, module := range names {
				if !yield(module, nil) {
					return
				}
			}
		}
	}
}

// nextImport returns the index of the first keyword import outside strings and comments, or -1.
func nextImport(source []byte) int {
	for code, from := 0, 0; from < len(source); {
		i := indexWord(source[from:], importKeyword, 'm')
		if i < 0 {
			break
		}
		at := from + i
		from = at + len(importKeyword)
		if (at == 0 || isAnyAt(source, at-1, " \t\n;:.")) && isAnyAt(source, from, " \t(*\\") {
			if code = skipText(source, code, at); code == at {
				return at
			}
			from = max(from, code)
		}
	}
	return -1
}

// indexWord is bytes.Index, but stops only at a rare letter of the word instead of its first, which is much faster in source code.
func indexWord(source []byte, word string, rare byte) int {
	offset := strings.IndexByte(word, rare)
	for at := 0; at+offset < len(source); at++ {
		i := bytes.IndexByte(source[at+offset:], rare)
		if i < 0 {
			break
		}
		if at += i; source[at] == word[0] && bytes.HasPrefix(source[at:], []byte(word)) {
			return at
		}
	}
	return -1
}

func isAnyAt(source []byte, i int, chars string) bool {
	return i < len(source) && strings.IndexByte(chars, source[i]) >= 0
}

// skipText advances from code at i to target. If target is inside a string or a comment, it continues to the end of that.
func skipText(source []byte, i, target int) int {
	for i < target {
		switch c := source[i]; c {
		case '#':
			comment, _, _ := bytes.Cut(source[i:], []byte("\n"))
			i += len(comment)
		case '"', '\'':
			i += stringLength(source[i:])
		default:
			i++
		}
	}
	return i
}

// stringLength returns the length of the string literal with which source starts. Only triple quotes span lines.
func stringLength(source []byte) int {
	quote, n := source[0], 1
	if len(source) > 2 && source[1] == quote && source[2] == quote {
		n = 3
	}
	for i := n; i < len(source); i++ {
		switch c := source[i]; {
		case c == '\\':
			i++
		case c == '\n' && n == 1:
			return i
		case c == quote && bytes.HasPrefix(source[i:], source[:n]):
			return i + n
		}
	}
	return len(source)
}

// importedFrom returns the module if code ends with `from module`, and otherwise "".
func importedFrom(code []byte) string {
	code = bytes.TrimRight(code, " \t")
	for _, continuation := range []string{"\\\n", "\\\r\n"} {
		code = bytes.TrimSuffix(code, []byte(continuation))
	}
	statement := bytes.TrimSpace(code[bytes.LastIndexAny(code, "\n;:")+1:])
	if module, found := bytes.CutPrefix(statement, []byte("from")); found {
		return string(bytes.TrimSpace(module))
	}
	return ""
}

// importedNames returns the names after the keyword import, without their aliases, and the source after the statement.
func importedNames(source []byte) (names []string, rest []byte) {
	const separators = " \t\r\n,()#;\\"
	inBrackets, continued, wantName := false, false, true
	for len(source) > 0 {
		n := 1
		switch c := source[0]; {
		case c == ')' || c == ';' || c == '\n' && !inBrackets && !continued:
			return names, source
		case c == '(':
			inBrackets = true
		case c == '\\' || c == '\n':
			continued = c == '\\'
		case c == ',':
			wantName = true
		case c == '#':
			n = skipText(source, 0, 1)
		case wantName && c > ' ':
			if n = bytes.IndexAny(source, separators); n < 0 {
				n = len(source)
			}
			names, wantName = append(names, string(source[:n])), false
		}
		source = source[n:]
	}
	return names, nil
}
