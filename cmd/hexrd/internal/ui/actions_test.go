package ui

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/presets"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

// TestOfferedActionsWork uses every button that a page offers, and expects a reason where some are missing.
func TestOfferedActionsWork(t *testing.T) {
	t.Parallel()
	const role, ann, operator = "/agent/acme/bot/writer", "/hexr/provisioner/acme/ann", "/hexr/operator/zoe"
	c := testcluster.Start(t, 1)
	twice := func(id, path, scope string) string {
		store(t, c.Client(id), path, "first", client.PutOptions{Scope: scope})
		return store(t, c.Client(id), path, "second", client.PutOptions{Scope: scope})
	}
	own, shadowed, provided := twice(role, "own", ""), twice(role, "shadowed", "writer"), twice(ann, "shadowed", botScope)
	openai, _ := presets.FindPublic("openai")
	twice(ann, "hidden", botScope)
	hidden := store(t, c.Client(ann), "hidden", secretValue, client.PutOptions{Scope: botScope, Binding: openai.Binding()})
	for _, step := range []struct{ viewer, page, offers, why string }{
		{operator, own, "", "An operator cannot change secrets"},
		{role, provided, "", "only a provisioner can change it"},
		{role, shadowed, "delete", "so you can only delete this one"},
		{role, shadowed, "undelete", ""},
		{role, own, "rotate random rollback delete", ""},
		{ann, hidden, "rotate delete", "cannot roll back to a version that was readable"},
		{ann, provided, "rotate random rollback delete", ""},
	} {
		v := visit(t, open(t, Config{Client: client.Config{Addrs: c.Addresses(), Socket: c.Socket(step.viewer, time.Hour)}}))
		_, body := v.get(step.page)
		var offered []string
		for _, found := range regexp.MustCompile(`action="secret/(\w+)"`).FindAllStringSubmatch(body, -1) {
			offered = append(offered, found[1])
			v.submit(step.page, "secret/"+found[1], `class="notice good"`, "value", secretValue, "version", "1")
		}
		if strings.Join(offered, " ") != step.offers || !strings.Contains(body, step.why) {
			t.Errorf("%s gets %q on %s:\n%s", step.viewer, offered, step.page, body)
		}
	}
}
