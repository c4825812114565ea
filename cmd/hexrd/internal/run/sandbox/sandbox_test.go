package sandbox

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/dev"
)

func TestThePrivateHomeCoversAHomeInASystemDirectory(t *testing.T) {
	p := &Plan{}
	for source, target := range map[string]string{"/opt": "/opt", "/private": "/opt/ann", "/opt/ann/shop": "/opt/ann/shop"} {
		p.mount(Mount{Source: source, Target: target})
	}
	for path, want := range map[string]bool{"/opt/tool": true, "/opt/ann/.ssh": false, "/opt/ann/shop/.env": true, "/opt/ann/shop.env": false} {
		if _, got := p.showing(path); got != want {
			t.Errorf("%s: visible is %t", path, got)
		}
	}
}

func TestResolveFollowsNoWritableLink(t *testing.T) {
	dir := dev.RealPath(t.TempDir())
	t.Chdir(dir)
	err := errors.Join(os.Mkdir("shop", 0o700), os.Mkdir("keys", 0o700), os.Symlink("../keys", "shop/data"),
		os.Symlink("shop/data", "indirect"), os.Symlink(dir+"/keys", "own"), os.Symlink("loop", "loop"))
	if err != nil {
		t.Fatal(err)
	}
	for name, allowed := range map[string]bool{"keys": true, "own": true, "shop/data": false, "indirect": false, "loop": false, "missing": false} {
		if got, err := resolve(dir+"/"+name, []string{dir + "/shop"}); (err == nil) != allowed || allowed && got != dir+"/keys" {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestRefusalsAreBoundedAndSafeToPaste(t *testing.T) {
	p := &Plan{Dir: t.TempDir()}
	record := p.NewGate(func() []string { return nil }).Refused
	record("$(id):443")
	for i := range 100 {
		record(fmt.Sprintf("h%d.test:443", i/2))
	}
	if got := strings.Join(p.refusals(), "\n"); strings.Count(got, ".test") != maxRefused || !strings.Contains(got, "--reach h0.test,h1.test,") {
		t.Error(got)
	}
}

// FuzzService: the advice at exit allows exactly what was refused.
func FuzzService(f *testing.F) {
	for _, seed := range []string{"Docs.test", "localhost:443", "127.0.0.2:443", "[2001:db8::1]:443", "a:080", "*.test", "https://a"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		host, port, err := parseService(text)
		if err != nil {
			return
		}
		flag := flagValues([]string{net.JoinHostPort(host, port)})[0]
		if h, p, err := parseService(flag); err != nil || h != host || p != port || strings.ContainsAny(flag, " \n,;$`\x1b") {
			t.Errorf("%q became %q: %v", text, flag, err)
		}
	})
}
