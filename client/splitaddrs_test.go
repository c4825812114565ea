package client_test

import (
	"slices"
	"testing"

	"github.com/hexrdev/hexrd/client"
)

func TestAddressesMayBeURLs(t *testing.T) {
	got := client.SplitAddrs("https://n1:7443, n2:7443,HTTPS://n3/,https://[::1]:7443/")
	if want := []string{"n1:7443", "n2:7443", "n3:443", "[::1]:7443"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	for _, other := range []string{"http://n1:7443", "https://n1:7443/v1", "https://ann@n1:7443", "https://n1:7443?a=b", "https://:7443"} {
		if err := (client.Config{Addrs: client.SplitAddrs(other), Socket: "unix:///s"}).Validate(); err == nil {
			t.Errorf("%s is accepted", other)
		}
	}
}
