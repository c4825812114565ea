package main

import (
	"errors"
	"os"
	"testing"

	"github.com/spf13/pflag"
)

// TestHomeInConfiguration: ~ is the home directory, unless a node already keeps its data in a directory of that name.
func TestHomeInConfiguration(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("HOME", "/home/ann")
	config := "\ufeffdata_dir: ~/data\r\nunseal: [file:~/key, tpm]\r\nadmin_socket: ~/old/admin.sock\r\n"
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	addNodeFlags(flags)
	if err := errors.Join(os.WriteFile("hexrd.yaml", []byte(config), 0o600), os.MkdirAll("~/old", 0o700),
		fillFlags(flags, []string{"HEXRD_CONFIG=hexrd.yaml", "HEXRD_TOKEN_FILE=~/token"})); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"data-dir": "/home/ann/data", "unseal": "[file:/home/ann/key,tpm]", "token-file": "/home/ann/token", "admin-socket": "~/old/admin.sock",
	} {
		if got := flags.Lookup(name).Value.String(); got != want {
			t.Errorf("--%s is %s, want %s", name, got, want)
		}
	}
	t.Setenv("HOME", "")
	if err := fillFlags(flags, []string{"HEXRD_JWT_BUNDLE=~/keys"}); err == nil {
		t.Error("~ is accepted without a home directory")
	}
}
