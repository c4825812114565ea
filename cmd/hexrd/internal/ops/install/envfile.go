package install

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"unicode"
	"unicode/utf8"

	"github.com/hexrdev/hexrd/internal/textfile"
)

const envFile = "env"

// The grammar of systemd's EnvironmentFile. A value is any number of quoted parts, and then a bare part in which quotes are text.
const (
	quotedPart = `'[^']*'|"(?:[^"\\]|\\.)*"`
	barePart   = `(?:[^'" \t\n\\]|\\.)(?:[^\n\\]|\\.)*`
	assignment = `[A-Za-z_]\w*[ \t]*=(?:[ \t]|` + quotedPart + `)*(?:` + barePart + `)?(?:\n|\\?$)`
)

var (
	envComment    = regexp.MustCompile(`^[ \t]*(?:[#;][^\n\x00]*)?(?:\n|$)`)
	envAssignment = regexp.MustCompile(`(?s)^([ \t]*export[ \t]+)?[ \t]*` + assignment)
)

// cleanEnv removes each `export`, and changes nothing else. It refuses any other line that systemd would ignore, because systemd logs
// such a line with its value. Errors never quote the text.
func cleanEnv(text []byte) (clean []byte, _ error) {
	for len(text) > 0 {
		if comment := envComment.Find(text); comment != nil {
			clean, text = append(clean, comment...), text[len(comment):]
			continue
		}
		m := envAssignment.FindSubmatch(text)
		if m == nil || !utf8.Valid(m[0]) || bytes.ContainsFunc(m[0], isNoText) {
			return nil, fmt.Errorf("line %d is not NAME=value: use letters, digits and _ in the name, close all quotes, and save the file as UTF-8",
				1+bytes.Count(clean, []byte("\n")))
		}
		clean, text = append(clean, m[0][len(m[1]):]...), text[len(m[0]):]
	}
	return clean, nil
}

func isNoText(r rune) bool { return r == 0 || unicode.Is(unicode.Noncharacter_Code_Point, r) }

// prepareEnv cleans the variables that the service in dir will start with: the source's, or else the installed ones.
func (p *plan) prepareEnv(dir string) (err error) {
	if text, given := p.src.files[envFile]; given {
		if p.src.files[envFile], err = cleanEnv(text); err != nil {
			return fmt.Errorf("%s: %w", path.Join(p.Dir, envFile), err)
		}
		return nil
	}
	name := path.Join(dir, envFile)
	text, err := textfile.ReadRegular(p.at(name))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) { // checkAgainst asks for root
		return nil
	}
	if clean, invalid := cleanEnv(text); err == nil && invalid == nil && p.has(name, clean) {
		return nil // systemd reads it as root, so the service's user need not be able to
	}
	installed, err := readFiles(p.at(dir))
	if err = errors.Join(err, installed.unread[envFile]); err == nil {
		p.src.files[envFile], err = cleanEnv(installed.files[envFile])
	}
	if err != nil {
		return fmt.Errorf("%s has a line that systemd would reject: %w", name, err)
	}
	return nil
}
