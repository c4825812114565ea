package dotenv

import (
	"regexp"
	"strings"
)

const (
	lineSeparators     = "\u2028\u2029"
	separatorInComment = "has a Unicode line separator in its comment; Node's dotenv ends the comment there"
)

var (
	invisible   = regexp.MustCompile(`[\pZ\p{Cf}\p{Cc}\x{fffd}]`)
	whiteSpace  = strings.NewReplacer(" ", "", "\t", "", "\n", "")
	curlyQuoted = regexp.MustCompile(`^[“”„‘’‚«]`)
	windowsPath = regexp.MustCompile(`^([A-Za-z]:|\.\.?)\\`)
	assignment  = regexp.MustCompile(`\n(export )?[A-Z_][A-Z\d_]*=[^=\n]`) // base64 has = only at its end

	inNodeDouble     = strings.NewReplacer(`\n`, "\n", `\r`, "\r")
	composeExpansion = regexp.MustCompile(`\$[${A-Za-z_]|\\\$`)
)

// nesting describes the one case in which the value is not python-dotenv's, or returns "".
func (s statement) nesting() string {
	if nestedExpansion.MatchString(s.raw) {
		return "has its ${NAME:-${OTHER}} expanded, as in a shell; python-dotenv stops at the first }, and Node's dotenv keeps it as text"
	}
	return ""
}

// mistake says why the value is probably not what its author meant, or returns "".
func (s statement) mistake() string {
	switch {
	case invisible.MatchString(whiteSpace.Replace(s.source)):
		return "has an invisible character, such as a no-break or zero-width space: type the line again"
	case flagsComment.MatchString(s.comment), almostFlags.MatchString(s.comment):
		return "has a `# hexrd:` comment that is ignored: move it to the line above"
	case s.quote == "" && curlyQuoted.MatchString(s.raw):
		return `keeps its curly quotes as part of the value: use " or '`
	case s.quote == "" && strings.HasSuffix(s.raw, `"`) && strings.Count(s.raw, `"`) == 1:
		return "keeps a closing quote that was never opened"
	case s.quote == "" && strings.HasPrefix(s.raw, "="):
		return "keeps the second = as part of the value"
	case s.quote == `"` && windowsPath.MatchString(s.raw) && strings.ContainsAny(s.unescaped(), "\a\b\f\n\r\t\v"):
		return `looks like a Windows path, but escapes such as \n and \t became control characters: remove the quotes`
	case assignment.MatchString(s.raw):
		return "includes the next lines, which look like variables: check its closing quote"
	case s.quote != `'` && strings.Contains(s.raw, "$("):
		return "keeps $(...) as text: hexrd runs no commands"
	}
	return ""
}

// dialect says how Node's dotenv or Docker Compose reads the statement differently, or returns "".
func (s statement) dialect() string {
	const like = ", as in python-dotenv; "
	switch {
	case s.quotedName:
		return "is set despite the quotes around its name" + like + "Node's dotenv skips the line"
	case strings.ContainsAny(s.comment, lineSeparators):
		return separatorInComment
	case s.quote == "" && strings.HasPrefix(s.raw, "`"):
		return "keeps its backticks" + like + "Node's dotenv reads them as quotes"
	case s.quote == "" && strings.Contains(s.raw, "#"):
		return "keeps its # and what follows" + like + "Node's dotenv reads that as a comment"
	case s.quote == `'` && s.unescaped() != s.raw, s.quote == `"` && s.unescaped() != inNodeDouble.Replace(s.raw):
		return "has its backslash escapes replaced" + like + "Node's dotenv keeps the backslashes"
	case s.quote == `'` && expansion.MatchString(s.raw):
		return "has its ${NAME} expanded" + like + "Node's dotenv and Docker Compose keep it as text"
	case expansion.MatchString(s.raw):
		return "has its ${NAME} expanded" + like + "Node's dotenv keeps it as text"
	case s.quote != `'` && composeExpansion.MatchString(s.raw):
		return "keeps its $" + like + "Docker Compose expands it. In single quotes, all of them keep it"
	}
	return ""
}
