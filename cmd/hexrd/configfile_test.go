package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestOneFileForAllCommandsOfANode checks that the commands for this machine's node find it through --config alone.
func TestOneFileForAllCommandsOfANode(t *testing.T) {
	t.Parallel()
	u := startUnsealed(t, 1)
	cfg, dir := u.Config("n1"), t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	file := write("hexrd.yaml", fmt.Sprintf("socket: unix:///run/spire/agent.sock\njoin: [n1:7443]\ndata_dir: %s\nadmin_socket: %s\nunseal: [%q]\n",
		cfg.DataDir, cfg.AdminSocket, cfg.Unseal[0]))
	hexrd := func(want string, args ...string) string {
		t.Helper()
		var out strings.Builder
		execute(t.Context(), append(args, "--config", file), nil, &out, &out)
		if !strings.Contains(out.String(), want) {
			t.Fatalf("%v: %s", args, &out)
		}
		return out.String()
	}
	shares := write("shares", hexrd("share 5 of 5", "recovery", "create"))
	hexrd(cfg.Unseal[0], "unseal", "list")
	printed, err := os.ReadFile(shares)
	if err != nil {
		t.Fatal(err)
	}
	share := slices.MaxFunc(strings.Fields(string(printed)), func(a, b string) int { return len(a) - len(b) })
	if out := hexrd("a recovery share", "recovery", "open", "--shares", share); strings.Contains(out, share) {
		t.Error("an error prints a share")
	}
	hexrd("only voter", "leave")
	hexrd("this node is running", "recovery", "open", "--shares", shares)
	u.Stop("n1")
	if err := os.Remove(strings.TrimPrefix(cfg.Unseal[0], "file:")); err != nil {
		t.Fatal(err)
	}
	hexrd("unsealed: ", "recovery", "open", "--shares", shares)
	u.StartNode("n1")
}

// TestDeployedConfiguration reads the file that deploy/README.md has people write.
func TestDeployedConfiguration(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../deploy/README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(page), "/etc/hexrd/hexrd.yaml <<EOF\n")
	text, _, _ = strings.Cut(text, "    EOF\n")
	file := filepath.Join(t.TempDir(), "hexrd.yaml")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(text, "\n    ", "\n")[4:]), 0o600); err != nil {
		t.Fatal(err)
	}
	start, _, err := newRootCommand().Find([]string{"start"})
	if err := errors.Join(err, start.ParseFlags([]string{"--config", file}), fillFlags(start.Flags(), nil)); err != nil {
		t.Fatal(err)
	}
	if join, err := start.Flags().GetStringSlice("join"); err != nil || len(join) != 3 || start.Flag("socket").Value.String() == "" {
		t.Errorf("join %q, %v, socket %q", join, err, start.Flag("socket").Value)
	}
}
