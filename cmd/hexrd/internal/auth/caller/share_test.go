package caller

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestSharedRoles checks that each role's certificate is renewed on its own, and that no role turns into another.
func TestSharedRoles(t *testing.T) {
	testcluster.Long(t)
	const crew = "/agent/acme/crew/"
	c, log := testcluster.Start(t, 1), &testcluster.Buffer{}
	researcher, writer := t.TempDir(), t.TempDir()
	c.WriteSVID(writer, crew+"writer", time.Hour)
	flags := client.Config{Addrs: c.Addresses(), BundleFile: c.Files(researcher, crew+"researcher", time.Hour).BundleFile}
	cfg, roles, err := Config{Flags: flags}.WithRoles([]string{researcher, writer})
	if err != nil {
		t.Fatal(err)
	}
	shared, err := FromFlags(cfg.Flags).Share(t.Context(), log, roles...)
	if err != nil {
		t.Fatal(err)
	}
	defer shared.Close()
	id := func(path string) spiffeid.ID { return spiffeid.RequireFromPath(testcluster.Domain, path) }
	asWriter, err := shared.As(id(crew + "writer")).Dial(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = asWriter.Close() }()

	for role, granted := range map[string]bool{"researcher": true, "writer": true, "main": false} {
		if _, err := shared.As(id(crew+role)).Token(t.Context(), id("/hexr/broker/acme/b").String()); (err == nil) != granted {
			t.Errorf("a token for %s: %v", role, err)
		}
	}

	c.WriteSVID(researcher, crew+"main", time.Hour)
	for _, life := range []time.Duration{2 * time.Hour, 3 * time.Hour} {
		expires := c.WriteSVID(writer, crew+"writer", life)
		testcluster.Until(t, "the writer's renewed certificate", func() bool {
			svid, _, err := asWriter.SVID()
			return err == nil && svid.Certificates[0].NotAfter.Equal(expires)
		})
		_ = os.Remove(filepath.Join(researcher, "key.pem"))
	}
	if first, err := workloadapi.FetchX509SVID(t.Context(), workloadapi.WithAddr(shared.WorkloadAPI())); err != nil || first.ID != id(crew+"researcher") {
		t.Errorf("the researcher lost its SVID: %v", err)
	}
	if strings.Count(log.String(), "--identity "+researcher) != 1 {
		t.Errorf("want one line about the researcher: %s", log)
	}
}
