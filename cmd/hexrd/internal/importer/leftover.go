package importer

import (
	"context"
	"fmt"
	"net/url"
	"path"
	"regexp"
	"slices"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/dotenv"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/program"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// assignedWord also finds the values in comments, and in files that do not parse.
var assignedWord = regexp.MustCompile(`=[ \t]*["']?([^\s"']+)`)

// CheckLeftovers fails if one of the files holds an imported hidden key, of any agent in the dev cluster.
func CheckLeftovers(ctx context.Context, devDir string, files []string) error {
	if len(files) == 0 {
		return nil
	}
	control, err := dev.Find(ctx, devDir)
	if err != nil {
		return err
	}
	operator, err := control.Client(ctx, "/hexr/operator/dev")
	if err != nil {
		return err
	}
	defer func() { _ = operator.Close() }()
	var hidden []*hexrv1.SecretInfo
	for info, err := range operator.List(ctx, client.ListOptions{IncludeDeleted: true}) {
		if err != nil {
			return err
		}
		if info.GetBinding() != nil {
			hidden = append(hidden, info)
		}
	}
	for _, file := range files {
		if keys := keysLeftIn(file, devDir, hidden); len(keys) > 0 {
			return usageError(fmt.Errorf("the program could read the hidden %s in %q: move that file out of the sandbox, or remove those lines", program.ShortList(keys), file))
		}
	}
	return nil
}

// keysLeftIn returns the paths of the imported hidden keys whose values a .env file holds, under any name.
func keysLeftIn(file, devDir string, hidden []*hexrv1.SecretInfo) (paths []string) {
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
