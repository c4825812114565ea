package importer

import (
	"net/url"
	"path"
	"regexp"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// assignedWord also finds the values in comments, and in files that do not parse.
var assignedWord = regexp.MustCompile(`=[ \t]*["']?([^\s"']+)`)

// KeysLeftIn returns the paths of the hidden keys with a receipt whose values a .env file holds, under any name.
func KeysLeftIn(file, devDir string, hidden []*hexrv1.SecretInfo) (paths []string) {
	text, _ := textfile.ReadRegular(file)
	var env dotenv.Env
	_ = env.Parse(file, text)
	var values []string
	for _, v := range env.Variables() {
		values = append(values, v.Value)
	}
	for _, match := range assignedWord.FindAllSubmatch(text, -1) {
		values = append(values, string(match[1]))
		if u, err := url.Parse(string(match[1])); err == nil && u.Host != "" { // of a database or a webhook
			password, _ := u.User.Password()
			values = append(values, password, path.Base(u.Path))
		}
	}
	for _, key := range hidden {
		isKey := func(value string) bool { return HasReceipt(devDir, key, []byte(value)) }
		if !slices.Contains(paths, key.GetPath()) && slices.ContainsFunc(values, isKey) {
			paths = append(paths, key.GetPath())
		}
	}
	return paths
}
