package program

import (
	"runtime"
	"strings"

	"github.com/hexrdev/hexrd/internal/egress"
	"github.com/hexrdev/hexrd/internal/trust"
)

// keepKeychain adds the keychain's CAs to r. Only then can Go programs do without macOS's verifier, which ignores the run's CA.
func (f *front) keepKeychain(r *roots) {
	if runtime.GOOS != "darwin" {
		return
	}
	var err error
	if r.keychain, err = trust.Keychain(f.life.ctx, r.system()); err == nil && f.given(opensslCAEnv) == "" {
		f.Vars["GODEBUG"] = strings.TrimSuffix("x509sslcertoverrideplatform=1,"+f.given("GODEBUG"), ",") // the last setting wins
	}
}

// systemProxy returns the variables for macOS's proxy, or nil. Python uses that proxy only while no variable ends in _proxy, and
// the front sets NO_PROXY.
func (f *front) systemProxy() egress.Shell {
	if runtime.GOOS != "darwin" {
		return nil
	}
	chosen := f.Shell.With(f.Vars).Filter(func(name string) bool { return strings.HasSuffix(strings.ToLower(name), "_proxy") })
	services := boundServices(f.roles.brokered())
	if len(chosen) > 0 || len(services) == 0 {
		return nil
	}
	return egress.MacProxy(f.life.ctx, services[0])
}
