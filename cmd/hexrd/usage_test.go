package main

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

// TestHelpNamesValues: pflag takes what stands in backquotes for the name of a flag's value, so the help would show a
// command there.
func TestHelpNamesValues(t *testing.T) {
	t.Parallel()
	var check func(*cobra.Command)
	check = func(cmd *cobra.Command) {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if name, _ := pflag.UnquoteUsage(f); strings.Contains(name, " ") {
				t.Errorf("%s --help shows --%s %s", cmd.CommandPath(), f.Name, name)
			}
		})
		for _, sub := range cmd.Commands() {
			check(sub)
		}
	}
	check(newRootCommand())
}

// TestUsageIsBlamedOnce: an error says once that the usage is wrong.
func TestUsageIsBlamedOnce(t *testing.T) {
	t.Parallel()
	for _, args := range []string{
		"put a b", "get", "run", "rotate a b", "dev exec", "request approve", "audit query a", "put a --nothing", "backup create", "backup run --to . --addr nowhere",
		"backup run --to s3://backups/no-slash?region=x --addr a:1 --socket unix:///none",
		"audit query --caller agent/acme/*", "audit query --path /k", "audit query --since 1h --until 2h", // no rows would look like an answer
	} {
		var said strings.Builder
		code := execute(t.Context(), strings.Fields(args), strings.NewReader(""), &said, &said)
		if code != 2 || strings.Count(said.String(), exit.ErrUsage.Error()) != 1 {
			t.Errorf("hexrd %s: exit code %d, %s", args, code, &said)
		}
	}
}

// TestMistypedSubcommandFails: a script that runs `hexrd token revok ID` must not take it for done.
func TestMistypedSubcommandFails(t *testing.T) {
	t.Parallel()
	for _, group := range newRootCommand().Commands() {
		if !group.HasSubCommands() || group.Name() == "block" { // block takes any word for its subject
			continue
		}
		var said strings.Builder
		if code := execute(t.Context(), []string{group.Name(), "mistyped"}, strings.NewReader(""), &said, &said); code != exit.Usage {
			t.Errorf("hexrd %s mistyped: exit code %d, %s", group.Name(), code, &said)
		}
	}
}

func TestUnknownCommandIsNamedBeforeItsFlags(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"exec --env A=b -- true": `unknown command "exec"`,
		"rnu --import .env":      "did you mean run",
		"token revok --all":      "did you mean revoke",
		"token --all":            "unknown flag: --all",
		"block agent/acme --all": "unknown flag: --all",
	} {
		var said strings.Builder
		code := execute(t.Context(), strings.Fields(args), strings.NewReader(""), &said, &said)
		if code != exit.Usage || !strings.Contains(said.String(), want) {
			t.Errorf("hexrd %s: exit code %d, %s", args, code, &said)
		}
	}
}

// TestTimeoutIsUnavailable: a script that tries again on exit code 6 also does so when no node answered in time.
func TestTimeoutIsUnavailable(t *testing.T) {
	t.Parallel()
	if code := exit.Code(&client.Error{Code: codes.DeadlineExceeded}); code != exit.Unavailable {
		t.Errorf("exit code %d", code)
	}
}

// TestFlagsThatUndoEachOther: no flag is dropped or misread in silence, and none destroys what another one writes.
func TestFlagsThatUndoEachOther(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"put k --expires 0s": "positive duration",
		"get k --addr x:1 --socket unix:///none --timeout -1s": "negative",
		"cloud put c --gcp-provider p --audience a":            "audience",
		"audit ship --to file:/var/rows --state /var/./rows":   "would overwrite the rows",
		"audit ship --to file:rows --state ../hexrd/rows":      "would overwrite the rows",
	} {
		var said strings.Builder
		if code := execute(t.Context(), strings.Fields(args), strings.NewReader(""), &said, &said); code != exit.Usage || !strings.Contains(said.String(), want) {
			t.Errorf("hexrd %s: exit code %d, %s", args, code, &said)
		}
	}
}

// TestDevChecksFirst: a wrong flag costs no data, and a directory such as /tmp is not closed to its other users.
func TestDevChecksFirst(t *testing.T) {
	t.Parallel()
	used, shared := t.TempDir(), t.TempDir()
	ca := filepath.Join(used, "ca")
	if err := errors.Join(os.WriteFile(filepath.Join(used, "dev.lock"), nil, 0o600), os.Mkdir(ca, 0o700), os.Chmod(shared, os.ModeSticky|0o777)); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"dev", "--dir", used, "--fresh", "--nodes", "10"}, {"dev", "--dir", shared}} {
		var said strings.Builder
		if code := execute(t.Context(), args, strings.NewReader(""), &said, &said); code != exit.Usage {
			t.Errorf("hexrd %s: exit code %d, %s", args, code, &said)
		}
	}
	if _, err := os.Stat(ca); err != nil {
		t.Error(err)
	}
}

func TestJoinNeedsAnAddress(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"join"}, {"join", ""}, {"join", ","}, {"join", "node1"}} {
		var said strings.Builder
		if code := execute(t.Context(), append(args, "--data-dir", t.TempDir()), nil, &said, &said); code != exit.Usage {
			t.Errorf("%q: exit code %d: %s", args, code, &said)
		}
	}
}

// TestJWTWithoutWorkloadAPI: a clear error within seconds.
func TestJWTWithoutWorkloadAPI(t *testing.T) {
	for socket, want := range map[string]struct {
		code int
		text string
	}{
		"":                                     {exit.Usage, "not certificate files: set SPIFFE_ENDPOINT_SOCKET"},
		"unix://" + t.TempDir() + "/none.sock": {exit.Unauthenticated, "check that its agent is running"},
	} {
		t.Setenv(client.SocketEnv, "")
		var out, errs bytes.Buffer
		args := []string{"jwt"}
		if socket != "" {
			args = append(args, "--socket", socket)
		}
		if code := execute(context.Background(), args, nil, &out, &errs); code != want.code || !strings.Contains(errs.String(), want.text) || out.Len() > 0 {
			t.Errorf("%q: exit code %d: %s%s", socket, code, out.String(), errs.String())
		}
	}
}

// TestErrorsRepeatNoValue: a key that the user passes as an argument must not reach a terminal's scrollback or a CI log.
func TestErrorsRepeatNoValue(t *testing.T) {
	t.Parallel()
	const key = "Xk29fjs"
	for _, value := range []string{"-----BEGIN KEY-----\n" + key, "-" + key, "--" + key, "--=" + key, "-o" + key, "-h" + key, "--value=" + key, "sk-" + key} {
		for _, command := range []string{"put KEY", "rotate KEY", "get KEY", "status", "audit", ""} {
			var said strings.Builder
			code := execute(t.Context(), append(strings.Fields(command), value), strings.NewReader(""), &said, &said)
			if code != exit.Usage || strings.Contains(said.String(), key[1:]) {
				t.Errorf("hexrd %s %q: exit code %d, %s", command, value, code, &said)
			}
		}
	}
	for args, want := range map[string]string{
		"put KEY --brokr openai": "--brokr", "put KEY --expire=1h": "--expire", "put KEY -file key": "-file with two dashes", "put KEY -x": "-x",
		"import a --dry_run": "--dry_run", "put KEY --expiresIn 1h": "--expiresIn", "stauts": "stauts",
	} {
		var said strings.Builder
		if code := execute(t.Context(), strings.Fields(args), strings.NewReader(""), &said, &said); code != exit.Usage || !strings.Contains(said.String(), want) {
			t.Errorf("hexrd %s: exit code %d, %s", args, code, &said)
		}
	}
}
