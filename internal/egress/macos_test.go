package egress

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

const scutilOutput = `<dictionary> {
  ExceptionsList : <array> {
    0 : *.local
    1 : 169.254/16
  }
  HTTPEnable : 0
  HTTPSEnable : 1
  HTTPSPort : %d
  HTTPSProxy : 127.0.0.1
  __SCOPED__ : <dictionary> {
    en1 : <dictionary> {
      HTTPSEnable : 0
    }
  }
}
`

func TestMacProxyCountsOnlyIfItWorks(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Host != "open.test:443" {
			w.WriteHeader(http.StatusProxyAuthRequired)
		}
	}))
	defer proxy.Close()
	settings := fmt.Sprintf(scutilOutput, proxy.Listener.Addr().(*net.TCPAddr).Port)
	for _, c := range []struct {
		settings, service string
		want              Shell
	}{
		{settings, "open.test:443", Shell{"https_proxy": proxy.URL, "no_proxy": "local,169.254.0.0/16"}},
		{settings, "login.test:443", nil},
		{"", "open.test:443", nil},
	} {
		if got := parseScutil(c.settings).ifReaches(t.Context(), c.service); !maps.Equal(got, c.want) {
			t.Errorf("got %v, want %v", got, c.want)
		}
	}
}
