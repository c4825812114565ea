package program

import (
	"os"
	"strings"
	"testing"
)

// TestProxyKeepsItsCA: what a program starts after weeks reads the file anew. Nothing in /tmp may be left by then.
func TestProxyKeepsItsCA(t *testing.T) {
	a := &Access{vars: map[string]string{}, life: newLifetime(t.Context())}
	defer a.Close()
	if err := (&front{Access: a, cfg: &Config{}}).becomeProxy(); err != nil {
		t.Fatal(err)
	}
	file := a.vars["SSL_CERT_FILE"]
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat("/dev/shm"); err == nil && strings.HasPrefix(file, os.TempDir()) {
		t.Errorf("it is %s", file)
	}
}
