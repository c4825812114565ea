package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/creack/pty"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestImportFromDevWithSignIn has what the stories in test/scenarios/testdata/copy lack: a person's sign-in, and Ctrl-C.
func TestImportFromDevWithSignIn(t *testing.T) {
	testpace.Costly(t)
	_, operator, ann := startCompany(t)
	program := filepath.Join(ann.home, "hexrd") // this test's binary cannot run a dev cluster
	if err := os.Remove(program); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(testcluster.Program(t), program); err != nil {
		t.Fatal(err)
	}
	defer ann.want("HEXR_CONTEXT= hexrd dev stop", 0, "")
	ann.want(`mkdir shop; cd shop; printf 'OPENAI_API_KEY=sk-real-openai\nPORT=80\n' >.env; unset HEXR_CONTEXT
		hexrd run --import .env true; hexrd limit OPENAI_API_KEY --requests 5/day`, 0, "5/day")

	// importWith returns the exit code and the screen. It types keys, if there are any, at the question.
	importWith := func(keys string) (int, string) {
		cmd := ann.command("exec hexrd import --from dev dev/shop --agent acme/shop")
		person, err := pty.Start(cmd)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = person.Close() }()
		var screen testcluster.Buffer
		closed := make(chan struct{})
		go func() {
			_, _ = io.Copy(&screen, person)
			close(closed)
		}()
		if keys != "" {
			testcluster.Until(t, "the question", func() bool { return strings.Contains(screen.String(), "Type yes") })
			_, _ = io.WriteString(person, keys)
		}
		_ = cmd.Wait()
		<-closed
		return cmd.ProcessState.ExitCode(), screen.String()
	}

	operator.want("hexrd user add ann@acme.com --auditor acme", 0, "")
	ann.want(firstLogin+" --broker tls://broker.acme.com:7444", 0, "signed in")
	ann.want("hexrd context list -o json", 0, `"broker":"tls://broker.acme.com:7444"`)
	if code, screen := importWith(""); code != exit.Denied || !strings.Contains(screen, "only a provisioner of the tenant acme") {
		t.Errorf("an auditor gets status %d: %s", code, screen)
	}
	operator.want("hexrd user add ann@acme.com --provisioner acme", 0, "")
	if code, screen := importWith("\x03"); code == 0 || !strings.Contains(screen, "nothing was imported") {
		t.Errorf("Ctrl-C gives status %d: %s", code, screen)
	}
	if code, screen := importWith("yes\n"); code != 0 || !strings.Contains(screen, "2 stored") || strings.Contains(screen, "sk-real") {
		t.Errorf("yes gives status %d: %s", code, screen)
	}
	ann.want("hexrd describe OPENAI_API_KEY --agent acme/shop", 0, "api.openai.com.*5/day")
}
