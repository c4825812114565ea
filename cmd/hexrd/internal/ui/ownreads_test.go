package ui

import (
	"testing"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// TestOwnReadsAreNoRequests holds only in a dev cluster. Elsewhere any broker may have such a name.
func TestOwnReadsAreNoRequests(t *testing.T) {
	for _, c := range []struct {
		dev                 bool
		broker, sight, host string
	}{
		{true, "hexrd-import", "read back by an import", ""},
		{true, "hexrd-restore", "restored to a file", ""},
		{true, "dev", "used, not seen", "a.test"},
		{false, "hexrd-restore", "used, not seen", "a.test"},
	} {
		f := &feed{dev: c.dev}
		if err := f.add(&hexrv1.AuditRow{Operation: "use", Outcome: "granted", Path: "k", Detail: "via dev/" + c.broker + " GET a.test:443/v1"}); err != nil {
			t.Fatal(err)
		}
		if rows, _ := f.newest(); sightIn(rows[0]).Text != c.sight || hostIn(rows[0]) != c.host {
			t.Errorf("%+v: got %q and the host %q", c, sightIn(rows[0]).Text, hostIn(rows[0]))
		}
	}
}

func TestFilesTenantIsNotOffered(t *testing.T) {
	scopes := []string{"spiffe://hexr.cloud/agent/dev/shop/*", "spiffe://hexr.cloud/agent/hexrd-files/shop/*"}
	if got := withoutOwnScopes(scopes); len(got) != 1 || readers(got[0]) != "dev/shop" {
		t.Errorf("got %q", got)
	}
}

func TestActivityHasAllAgentsOfTheProject(t *testing.T) {
	v := &viewer{}
	for i, agent := range []string{"shop", "shop-live", "blog"} {
		if err := v.feed.add(&hexrv1.AuditRow{Index: uint64(i), Time: timestamppb.Now(), Caller: "spiffe://hexr.cloud/agent/dev/" + agent + "/main"}); err != nil {
			t.Fatal(err)
		}
	}
	s := &Server{viewer: v, cfg: Config{Project: "dev/shop", ProjectAgents: []string{"dev/shop", "dev/shop-live"}}}
	if got := v.accesses(s.filterOf(nil)); got.Found != 2 {
		t.Errorf("got %v", got.Rows)
	}
}
