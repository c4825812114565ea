package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

func TestDeprecatedIsHidden(t *testing.T) {
	t.Parallel()
	for args, old := range map[string][]string{
		"": {"  exec "}, "dev": {"rotate-jwt", "--log-store"}, "start": {"--bootstrap", "--wrapper-key", "--log-store"},
		"join": {"--wrapper-key"}, "bench": {"--svids", "--dir", "--admin", "--auditor"},
	} {
		help := runInProcess(t, 0, append(strings.Fields(args), "--help")...)
		for _, spelling := range old {
			if strings.Contains(help, spelling) {
				t.Errorf("hexrd %s --help shows %s", args, spelling)
			}
		}
	}
}

// TestOldNodeSettings: the old settings come from flags, the environment and the config file, for each command that reads those.
func TestOldNodeSettings(t *testing.T) {
	config := filepath.Join(t.TempDir(), "hexrd.yaml")
	if err := os.WriteFile(config, []byte("wrapper_key: /keys/a,b\nlog_store: bolt\nbootstrap: true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	relative, err := filepath.Abs("key")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		args, env, unseal string
		warnings          int
		bootstraps        bool
	}{
		{args: "start", unseal: defaultUnsealer},
		{args: "start --wrapper-key key --log-store wal", unseal: "file:" + relative, warnings: 2},
		{args: "start --wrapper-key /old --unseal tpm:", unseal: "tpm:", warnings: 1},
		{args: "start", env: "HEXRD_BOOTSTRAP=true", unseal: defaultUnsealer, warnings: 1, bootstraps: true},
		{args: "start --bootstrap=false --config " + config, unseal: "file:/keys/a,b", warnings: 3},
		{args: "start --config " + config, env: "HEXRD_WRAPPER_KEY=/env", unseal: "file:/env", warnings: 3, bootstraps: true},
		{args: "join --wrapper-key /old", env: "HEXRD_BOOTSTRAP=true", unseal: "file:/old", warnings: 1},
		{args: "restore --config " + config, unseal: "file:/keys/a,b", warnings: 3},
		{args: "unseal list --config " + config, unseal: "file:/keys/a,b", warnings: 3},
	} {
		t.Run("", func(t *testing.T) {
			if name, value, ok := strings.Cut(c.env, "="); ok {
				t.Setenv(name, value)
			}
			cmd, stdout, stderr := parsed(t, c.args)
			if err := fillNodeFlags(cmd); err != nil {
				t.Fatal(err)
			}
			unseal, err := cmd.Flags().GetStringSlice("unseal")
			if err != nil || !slices.Equal(unseal, []string{c.unseal}) || wantsBootstrap(cmd) != c.bootstraps {
				t.Errorf("%+v: unseal %q, bootstrap %v: %v", c, unseal, wantsBootstrap(cmd), err)
			}
			if strings.Count(stderr.String(), "is deprecated") != c.warnings || stdout.Len() > 0 {
				t.Errorf("%+v: stdout %q, stderr %q", c, stdout, stderr)
			}
		})
	}
}

// parsed returns the command that these arguments name, with its flags parsed.
func parsed(t *testing.T, args string) (cmd *cobra.Command, stdout, stderr *strings.Builder) {
	t.Helper()
	cmd, flags, err := newRootCommand().Find(strings.Fields(args))
	if err := errors.Join(err, cmd.ParseFlags(flags)); err != nil {
		t.Fatal(err)
	}
	stdout, stderr = &strings.Builder{}, &strings.Builder{}
	cmd.SetOut(stdout)
	cmd.SetErr(stderr)
	return cmd, stdout, stderr
}

func TestBootstrapIsRefused(t *testing.T) {
	t.Parallel()
	data, outside := t.TempDir(), filepath.Join(t.TempDir(), "key")
	link := filepath.Join(data, "key")
	if err := errors.Join(os.WriteFile(outside, nil, 0o600), os.Symlink(outside, link)); err != nil {
		t.Fatal(err)
	}
	for want, flags := range map[string][]string{
		"with --join": {"--join", "127.0.0.1:1", "--unseal", "file:" + outside}, "needs a key file": {"--unseal", "tpm:"},
		"outside the data directory": {"--unseal", "file:" + link},
	} {
		said := runInProcess(t, exit.Usage, append([]string{"start", "--bootstrap", "--data-dir", data}, flags...)...)
		if !strings.Contains(said, want) || strings.Count(said, "hexrd init") != 2 { // the warning, and the error
			t.Errorf("%q: %s", flags, said)
		}
	}
}
