package importer

import (
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/dotenv"
	"github.com/hexrdev/hexrd/internal/presets"
)

func TestImportNamesAHostThatAnOlderBindingLacks(t *testing.T) {
	service, _ := presets.Of("ARK_API_KEY")
	older := &hexrv1.Binding{Service: service.Name, Targets: service.Targets[:1]}
	for _, c := range []struct {
		binding *hexrv1.Binding
		host    string
		warns   bool
	}{
		{older, "ark.ap-southeast.bytepluses.com", true},
		{older, "ark.cn-beijing.volces.com", false},
		{service.Binding(), "ark.ap-southeast.bytepluses.com", false},
		{nil, "ark.ap-southeast.bytepluses.com", false},
	} {
		var env dotenv.Env
		if err := env.Parse(".env", []byte("BYTEPLUS_ARK_BASE_URL=https://"+c.host+"/api/v3")); err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		planner{Dotenv: &Dotenv{env: &env}, Dev: Dev{Log: &log}}.sayMissingHosts(&Entry{Path: "ARK_API_KEY", binding: c.binding})
		if strings.Contains(log.String(), "`hexrd put ARK_API_KEY --broker volcengine`") != c.warns {
			t.Errorf("%d targets, %s: %q", len(c.binding.GetTargets()), c.host, log.String())
		}
	}
}
