package receipts

import (
	"crypto/sha256"
	"iter"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// assignment also finds the values in comments, and in files that do not parse.
var assignment = lazyregexp.New(`(\w*)[ \t]*=[ \t]*["']?([^\s"']+)`)

// KeysLeftIn returns the paths of the hidden keys with a receipt whose values a .env file holds, under any name.
func KeysLeftIn(file, devDir string, hidden []*hexrv1.SecretInfo) []string {
	text, _ := textfile.ReadRegular(file)
	var env dotenv.Env
	_ = env.Parse(file, text)
	var values []string
	for _, v := range env.Variables() {
		values = append(values, v.Value)
	}
	for _, match := range assignment().FindAllSubmatch(text, -1) {
		values = append(values, string(match[2]))
		if u, err := url.Parse(string(match[2])); err == nil && u.Host != "" { // of a database or a webhook
			password, _ := u.User.Password()
			values = append(values, password, path.Base(u.Path))
		}
	}
	found := NewFinder(devDir, slices.Values(hidden)).among(append(values, wordsIn(string(text))...))
	return slices.Sorted(maps.Keys(found))
}

// word matches what may be a key inside other text, such as a header or a comment.
var word = lazyregexp.New(`[\w.:+/-]{7,}[\w+/-]=*`)

func wordsIn(text string) []string { return word().FindAllString(text, -1) }

// Finder recognizes hidden keys inside other text.
type Finder struct {
	salts map[Salt]bool
	paths map[string][]string // by receipt
}

// NewFinder reads the receipts of those secrets that are hidden keys.
func NewFinder(devDir string, secrets iter.Seq[*hexrv1.SecretInfo]) Finder {
	f := Finder{map[Salt]bool{}, map[string][]string{}}
	for s := range secrets {
		if s.GetBinding() == nil || devDir == "" {
			continue
		}
		if r := readReceipt(devDir, s); len(r) > sha256.Size {
			f.salts[Salt(r[sha256.Size:])] = true
			f.paths[string(r)] = append(f.paths[string(r)], s.GetPath())
		}
	}
	return f
}

// Find returns the keys that are all of a text or one of its words, by path.
func (f Finder) Find(text string) map[string]string { return f.among(append(wordsIn(text), text)) }

// among returns those of the candidates that are keys, by path.
func (f Finder) among(candidates []string) map[string]string {
	found := map[string]string{}
	for _, candidate := range candidates {
		for salt := range f.salts {
			for _, path := range f.paths[string(newReceipt([]byte(salt), []byte(candidate)))] {
				found[path] = candidate
			}
		}
	}
	return found
}

// KeysNamedIn returns the paths of the hidden keys that KeysLeftIn may not recognize, and whose variables have a value in a .env file.
func KeysNamedIn(file, devDir string, hidden []*hexrv1.SecretInfo) []string {
	isRecognized := func(key *hexrv1.SecretInfo) bool { return readReceipt(devDir, key).isConclusive() }
	return keysAssignedIn(file, slices.DeleteFunc(slices.Clone(hidden), isRecognized))
}

// keysAssignedIn returns the paths of the hidden keys whose variables have a value in a .env file.
func keysAssignedIn(file string, hidden []*hexrv1.SecretInfo) (paths []string) {
	text, _ := textfile.ReadRegular(file)
	for _, match := range assignment().FindAllStringSubmatch(string(text), -1) {
		name, value := match[1], match[2]
		for _, key := range hidden {
			b := key.GetBinding()
			named := name == key.GetPath() || slices.Contains(targets.ServiceOf(key.GetPath(), b).Keys, name)
			if named && mayBeKey(value, b) && !slices.Contains(paths, key.GetPath()) {
				paths = append(paths, key.GetPath())
			}
		}
	}
	return paths
}

func mayBeKey(value string, b *hexrv1.Binding) bool {
	if u, err := url.Parse(value); err == nil && u.Host != "" && targets.Database(b) != nil {
		value, _ = u.User.Password()
	}
	return !dotenv.IsNoKey(value) && !strings.HasPrefix(value, "${")
}
