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

// generated are the packages whose interfaces may gain methods. Their implementers embed a type that gains them too.
var generated = []string{"api/hexr/v1", "cluster/clusterpb"}

// grownUntilLevel3 are the packages whose interfaces could gain methods up to 0.4.0. The comparison with 0.4.0 allows no more.
var grownUntilLevel3 = []string{"api", "api/fields", "cluster", "fsm", "fsm/fsmtest", "node", "server/keyring", "server/membership"}

// addedMethod matches apidiff's message for a new method of an interface, and captures the package.
var addedMethod = regexp.MustCompile(`^\./([\w/]+)\.\w+\.\w+: added( unexported method)?$`)

func TestGoNames(t *testing.T) {
	t.Parallel()
	growing := generated
	if releasedLevel(t) < 3 {
		growing = slices.Concat(generated, grownUntilLevel3)
	}
	for _, change := range apidiff.ModuleChanges(publicAPI(t, releasedTree(t)), publicAPI(t, currentTree(t))).Changes {
		added := addedMethod.FindStringSubmatch(change.Message)
		mayGrow := added != nil && slices.Contains(growing, added[1])
		if !change.Compatible && !mayGrow {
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
