//go:build compat

package compat

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// growingInterfaces are the packages whose interfaces may gain methods: generated gRPC code, and the interfaces between
// hexrd's own parts. Programs implement those of the other packages, such as seal.Wrapper and broker.Vault.
var growingInterfaces = []string{
	"api/hexr/v1", "cluster/clusterpb",
	"api", "api/fields", "cluster", "fsm", "fsm/fsmtest", "node", "server/keyring", "server/membership",
}

// addedMethod matches apidiff's message for a new method of an interface, and captures the package.
var addedMethod = regexp.MustCompile(`^\./([\w/]+)\.\w+\.\w+: added( unexported method)?$`)

func TestGoNames(t *testing.T) {
	t.Parallel()
	for _, change := range apidiff.ModuleChanges(publicAPI(t, releasedTree(t)), publicAPI(t, currentTree(t))).Changes {
		added := addedMethod.FindStringSubmatch(change.Message)
		allowed := change.Compatible || added != nil && slices.Contains(growingInterfaces, added[1])
		if !allowed {
			t.Error(change.Message)
		}
	}
}

// publicAPI loads the packages of a tree that other modules can import.
func publicAPI(t *testing.T, tree string) *apidiff.Module {
	t.Helper()
	load := func(mode packages.LoadMode, patterns ...string) []*packages.Package {
		loaded, err := packages.Load(&packages.Config{Context: t.Context(), Dir: tree, Mode: mode}, patterns...)
		check(t, err)
		if len(loaded) == 0 || packages.PrintErrors(loaded) > 0 {
			t.Fatalf("the packages in %s don't load", tree)
		}
		return loaded
	}
	var public []string
	for _, p := range load(packages.NeedName, "./...") {
		if p.Name != "main" && !slices.Contains(strings.Split(p.PkgPath, "/"), "internal") {
			public = append(public, p.PkgPath)
		}
	}
	module := &apidiff.Module{Path: "github.com/hexrdev/hexrd"}
	for _, p := range load(packages.NeedName|packages.NeedTypes, public...) {
		module.Packages = append(module.Packages, p.Types)
	}
	return module
}
