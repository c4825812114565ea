// Package dotenv reads .env files as python-dotenv does: a program that moves its file into hexrd finds the same
// values as before. Go's own libraries take the `$5` out of a password, or what follows its `#`.
package dotenv

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"
)

var (
	blank    = regexp.MustCompile(`^(?:\s|#.*)*`)
	name     = regexp.MustCompile(`^(?:export[ \t]+)?([A-Za-z_][A-Za-z0-9_]*)[ \t]*=`)
	single   = regexp.MustCompile(`^'((?:\\'|[^'])*)'`)
	double   = regexp.MustCompile(`^"((?:\\"|[^"])*)"`)
	rest     = regexp.MustCompile(`^[ \t]*(?:#.*)?(?:\n|$)`) // of a line, behind a quoted value
	comment  = regexp.MustCompile(`\s#.*`)                   // behind an unquoted one
	variable = regexp.MustCompile(`\$\{([^}:]*)(?::-([^}]*))?\}`)
)

var (
	inSingle = strings.NewReplacer(`\\`, `\`, `\'`, `'`)
	inDouble = strings.NewReplacer(`\\`, `\`, `\'`, `'`, `\"`, `"`, `\a`, "\a", `\b`, "\b", `\f`, "\f", `\n`, "\n", `\r`, "\r", `\t`, "\t", `\v`, "\v")
	newlines = strings.NewReplacer("\r\n", "\n", "\r", "\n")
)

// ErrUnset refuses a reference that python-dotenv would replace with "".
var ErrUnset = errors.New("uses a ${NAME} that neither this file nor the shell sets (stored secrets are not expanded): set it above that line, or write ${NAME:-} if it may be empty")

// Read parses the file at a path.
func Read(path string) (map[string]string, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	values, err := Parse(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return values, nil
}

// Parse returns the variables of a file. ${NAME} is replaced by a variable that stands above it, or else by one of
// this process. If there is none, Parse fails where python-dotenv takes "", since an import would store that over a good
// value. An error names the line, and never what is in it.
func Parse(file []byte) (map[string]string, error) {
	if !utf8.Valid(file) {
		return nil, errors.New("the file is not UTF-8: save it in that encoding")
	}
	text := newlines.Replace(strings.TrimPrefix(string(file), "\ufeff"))
	values := map[string]string{}
	for left := text; ; {
		left = left[len(blank.FindString(left)):]
		if left == "" {
			return values, nil
		}
		line := 1 + strings.Count(text[:len(text)-len(left)], "\n")
		found := name.FindStringSubmatch(left)
		if found == nil {
			return nil, fmt.Errorf("line %d is not NAME=VALUE: a name has only letters, digits and _, and a multi-line value needs quotes", line)
		}
		value, length := parseValue(left[len(found[0]):])
		if length < 0 {
			return nil, fmt.Errorf("line %d has an unclosed quote, or text after the closing quote", line)
		}
		value, complete := expand(value, values)
		if !complete {
			return nil, fmt.Errorf("line %d %w", line, ErrUnset)
		}
		values[found[1]] = value
		left = left[len(found[0])+length:]
	}
}

// parseValue returns the value that stands behind a `=`, and how long it is there with the rest of its line; or -1.
func parseValue(text string) (value string, length int) {
	line, _, _ := strings.Cut(text, "\n")
	start := strings.TrimLeft(text, " \t")
	quoted, escapes := double.FindStringSubmatch(start), inDouble
	switch {
	case strings.HasPrefix(start, "'"):
		quoted, escapes = single.FindStringSubmatch(start), inSingle
	case !strings.HasPrefix(start, `"`):
		return strings.TrimSpace(comment.ReplaceAllString(line, "")), len(line)
	}
	if quoted == nil {
		return "", -1
	}
	end := rest.FindStringIndex(start[len(quoted[0]):])
	if end == nil {
		return "", -1
	}
	return escapes.Replace(quoted[1]), len(text) - len(start) + len(quoted[0]) + end[1]
}

// expand replaces the references in a value. complete is false if one has neither a value nor a default.
func expand(value string, above map[string]string) (_ string, complete bool) {
	complete = true
	value = variable.ReplaceAllStringFunc(value, func(reference string) string {
		parts := variable.FindStringSubmatch(reference)
		if v, ok := above[parts[1]]; ok {
			return v
		}
		if v, ok := os.LookupEnv(parts[1]); ok {
			return v
		}
		complete = complete && strings.Contains(reference, ":-")
		return parts[2]
	})
	return value, complete
}
