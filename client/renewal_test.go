package client_test

import (
	"os"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestOnlyAValidRenewalClosesConnections(t *testing.T) {
	t.Parallel()
	const path = "/hexr/broker/acme/b1"
	ca, dir := testcluster.NewAuthority(t), t.TempDir()
	id := ca.Files(dir, path, time.Hour)
	c, err := client.Dial(t.Context(), client.Config{
		Addrs: []string{testcluster.FreeAddress(t)}, OnlyAddrs: true, CertFile: id.CertFile, KeyFile: id.KeyFile, BundleFile: id.BundleFile,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	for name, change := range map[string]func(){
		"a renewal":        func() { ca.WriteSVID(dir, path, time.Hour) },
		"no change":        func() {},
		"another identity": func() { ca.WriteSVID(dir, path+"x", time.Hour) },
		"another CA":       func() { testcluster.NewAuthority(t).WriteSVID(dir, path, time.Hour) },
		"half a file":      func() { _ = os.Truncate(id.CertFile, 100) },
	} {
		ca.WriteSVID(dir, path, time.Hour)
		old, _, err := c.SVID()
		if err != nil {
			t.Fatal(err)
		}
		change()
		if got := client.Renewed(c, old); got != (name == "a renewal") {
			t.Errorf("%s: %t", name, got)
		}
	}
}
