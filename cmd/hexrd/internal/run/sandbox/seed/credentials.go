package seed

import (
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

const label = `(key|token|secret|pass(w[a-z]*|phrase)?|pwd|auth|cookie)`

var (
	assigned = lazyregexp.New(`(?i)` + label + `\\?["']?\s*(=|:[\s\\"'])[\s\\"']*\w|authorization:\s*\w+ \w|\s(-u|--user)[\s=]*["']?[\w@.-]+:\w|` +
		`\b(mysql\w*|mariadb)\b.*\s(?-i:-p)["']?\w|\b(sshpass|login|mongo\w*|sqlcmd)\b.*\s-p\s*["']?\w|\bredis-cli\b.*\s-a\s+["']?\w`)
	labeled  = lazyregexp.New(`(?i)` + label + `["']?\s*:\w|[\s\[]--?[\w-]*` + label + `\s+["']?\w`)
	longWord = lazyregexp.New(`[\w-]{20,}`)
	mixed    = lazyregexp.New(`[[:alnum:]]{20}|-[[:xdigit:]]{12}|[a-z].*[A-Z]|[A-Z].*[a-z]`)
	random   = lazyregexp.New(`(\d[[:alpha:]].*){2}`)
	// The names of hosts, indexes and MCP tools can include an account's number or a UUID. Other schemes, such as slack://, put a token first.
	hostOrTool = lazyregexp.New(`(https?://|\b[a-z\d-]+\.)([a-z\d-]+\.)+[a-z]+([:/)\s]|$)|^[a-z-]+-\d{12}$|^mcp_[\w-]+`)
	onlyName   = lazyregexp.New(`^[\w.*-]+$`)
)

// holdsCredential finds only the clear cases, in a text without logins. It passes names such as key:generate and mcp__Microsoft_365__send.
func holdsCredential(text string) bool {
	return assigned.MatchString(text) || slices.ContainsFunc(keylikeWords(text), random.MatchString)
}

// mayHoldCredential is a second check, for listed fields. An agent saves an approved command as a rule, with any key in it.
func mayHoldCredential(text string) bool {
	return withoutLogins(text, false) != text || holdsCredential(text) || labeled.MatchString(text) || len(keylikeWords(text)) > 0
}

func keylikeWords(text string) []string {
	text = hostOrTool().ReplaceAllString(text, " ")
	return slices.DeleteFunc(longWord().FindAllString(text, -1), func(word string) bool {
		return !strings.ContainsAny(word, "0123456789") || !mixed.MatchString(word)
	})
}

// Clean returns a value without the logins in its URLs, or false if it may hold another credential. A private package index keeps
// at least its host, so the public one does not take its place.
func Clean(text string) (_ string, ok bool) {
	text = withoutLogins(text, false)
	if indexURL.MatchString(text) {
		text = withoutKeysInPaths(text)
	}
	return text, !mayHoldCredential(text)
}

// cleanRestriction is Clean for an entry of File.Restrictions. An entry of one word names a tool, a server or a variable.
func cleanRestriction(text string) (_ string, ok bool) {
	text = withoutLogins(text, true)
	return text, onlyName.MatchString(text) || !holdsCredential(text)
}

// Approvals is a directory of rules, in which a tool also saves the commands that the user has approved.
type Approvals struct {
	Dir  string            // one of the tool's Shown
	Rule lazyregexp.Regexp // matches one rule of a file
}

var allows = lazyregexp.New(`decision\s*=\s*["']allow["']`)

// Clean returns a file without the approvals that may hold a credential. The tool then asks again.
func (a Approvals) Clean(text string) string {
	asCommand := strings.NewReplacer(`", "`, " ", `","`, " ")
	return a.Rule().ReplaceAllStringFunc(text, func(rule string) string {
		if allows.MatchString(rule) && mayHoldCredential(asCommand.Replace(rule)) {
			return ""
		}
		return rule
	})
}
