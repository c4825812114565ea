//go:build compat

package convert_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/types/known/durationpb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const (
	operator    = "/hexr/operator/ann"
	provisioner = "/hexr/provisioner/acme/ci"
	agent       = "/agent/acme/bot/main"
	worker      = "/agent/acme/bot/worker"
	blocked     = "/agent/acme/rogue/main"

	tenantScope = "spiffe://hexr.cloud/agent/acme/*"
	agentScope  = "spiffe://hexr.cloud/agent/acme/bot/*"
	workerScope = "spiffe://hexr.cloud/agent/acme/bot/worker"

	marker = "PLAINTEXT-VALUE" // in every value
)

var (
	keptSettings = map[string]string{"versions_kept": "4", "undelete_window": "48h0m0s", "jwt_svid": "true", "value_max_bytes": "1048576"}
	dropped      = "labels_max"
)

func value(text string) []byte { return []byte(marker + "\x00\xff" + text) }

func (c caller) put(t *testing.T, path, scope, text string, labels map[string]string) {
	must(c.Put(t.Context(), &hexrv1.PutRequest{Path: path, Scope: scope, Value: value(text), Metadata: labels}))
}

func (c caller) begin(t *testing.T, path string) (generation uint64) {
	return must(c.RotateBegin(t.Context(), &hexrv1.RotateBeginRequest{Path: path})).GetGeneration()
}

func (c caller) stage(t *testing.T, path string, generation uint64, text string) (pending uint64) {
	return must(c.RotateStage(t.Context(), &hexrv1.RotateStageRequest{Path: path, Generation: generation, Value: value(text)})).GetPending()
}

func (c caller) rotate(t *testing.T, path, text string) *hexrv1.RotateCommitResponse {
	generation := c.begin(t, path)
	pending := c.stage(t, path, generation, text)
	return must(c.RotateCommit(t.Context(), &hexrv1.RotateCommitRequest{Path: path, Generation: generation, Version: pending}))
}

// fill gives the old cluster one of everything.
func fill(t *testing.T, n *node) {
	ctx, op, ci, bot := t.Context(), n.as(t, operator), n.as(t, provisioner), n.as(t, agent)
	for name, value := range keptSettings {
		must(op.SetSetting(ctx, &hexrv1.SetSettingRequest{Name: name, Value: value}))
	}
	must(op.SetSetting(ctx, &hexrv1.SetSettingRequest{Name: dropped, Value: "8"}))
	for _, subject := range []string{"agent/acme/rogue", "agent/evil", "spiffe://hexr.cloud/hexr/operator/eve"} {
		must(op.Block(ctx, &hexrv1.BlockRequest{Subject: subject}))
	}
	for i := range 7 { // the first three are pruned
		bot.put(t, "history", "", fmt.Sprint(i), map[string]string{"round": fmt.Sprint(i), "note": "größe <&>"})
	}
	must(bot.Destroy(ctx, &hexrv1.DestroyRequest{Path: "history", Version: 5}))
	var many []string
	for i := range 70 { // more than a page of the directory
		many = append(many, fmt.Sprintf("many/%02d", i))
		bot.put(t, many[i], "", fmt.Sprint(i), nil)
	}
	for range 20 { // more than a page of audit rows
		must(bot.BatchGet(ctx, &hexrv1.BatchGetRequest{Paths: many}))
	}
	must(op.RotateKeys(ctx, &hexrv1.RotateKeysRequest{Kind: "value"}))
	for i := range 6 { // more than one part of the import
		bot.put(t, fmt.Sprint("large/", i), "", strings.Repeat("x", 1000_000), nil)
	}
	must(bot.Put(ctx, &hexrv1.PutRequest{Path: "empty"}))
	ci.put(t, "shared", tenantScope, "tenant", map[string]string{"team": "platform"})
	ci.put(t, "provisioned", agentScope, "by ci", nil)
	n.as(t, worker).put(t, "private", workerScope, "worker", nil)
	for _, path := range []string{"deleted", "purged", "current-destroyed", "rotated", "staged", "leased", "aborted", "scheduled", "overdue"} {
		bot.put(t, path, "", "first", nil)
		bot.put(t, path, "", "second", nil)
	}
	must(bot.Delete(ctx, &hexrv1.DeleteRequest{Path: "deleted"}))
	must(bot.Destroy(ctx, &hexrv1.DestroyRequest{Path: "purged"}))
	must(bot.Destroy(ctx, &hexrv1.DestroyRequest{Path: "current-destroyed", Version: 2}))
	fillRotations(t, bot)
}

func fillRotations(t *testing.T, bot caller) {
	ctx := t.Context()
	bot.rotate(t, "rotated", "third")
	bot.stage(t, "staged", bot.begin(t, "staged"), "third")
	bot.begin(t, "leased")
	generation := bot.begin(t, "aborted")
	bot.stage(t, "aborted", generation, "third")
	must(bot.RotateAbort(ctx, &hexrv1.RotateAbortRequest{Path: "aborted", Generation: generation}))
	must(bot.SetRotation(ctx, &hexrv1.SetRotationRequest{Path: "scheduled", Rotation: durationpb.New(720 * time.Hour)}))
	must(bot.SetRotation(ctx, &hexrv1.SetRotationRequest{Path: "overdue", Rotation: durationpb.New(time.Second)}))
	testcluster.Until(t, "an overdue rotation", func() bool {
		return len(must(bot.List(ctx, &hexrv1.ListRequest{Overdue: true})).GetSecrets()) == 1
	})
}

// dump reads all that callers can see of the secrets, settings and blocks.
func dump(t *testing.T, n *node) map[string]string {
	ctx, op, reader := t.Context(), n.as(t, operator), n.as(t, worker)
	state := map[string]string{"blocks": fmt.Sprint(must(op.ListBlocks(ctx, &hexrv1.ListBlocksRequest{})).GetSubjects())}
	settings := must(op.GetSettings(ctx, &hexrv1.GetSettingsRequest{})).GetSettings()
	for name := range keptSettings {
		state["setting "+name] = settings[name]
	}
	for _, scope := range []string{tenantScope, agentScope, workerScope} {
		for _, s := range must(reader.List(ctx, &hexrv1.ListRequest{Scope: scope, IncludeDeleted: true, PageSize: 1000})).GetSecrets() {
			name := scope + " " + s.GetPath()
			s.Destroyed = false // 8f0e94c shows it only for versions
			state[name] = prototext.Format(s)
			for _, v := range must(reader.Versions(ctx, &hexrv1.VersionsRequest{Path: s.GetPath(), Scope: scope})).GetVersions() {
				got, err := reader.Get(ctx, &hexrv1.GetRequest{Path: s.GetPath(), Scope: scope, Version: v.GetVersion()})
				state[fmt.Sprint(name, " ", v.GetVersion())] = fmt.Sprint(prototext.Format(v), status.Code(err), prototext.Format(got))
			}
		}
	}
	return state
}

func compare(t *testing.T, want, got map[string]string) {
	t.Helper()
	for name := range want {
		if got[name] != want[name] {
			t.Errorf("%s:\nwas %.500s\nis  %.500s", name, want[name], got[name])
		}
	}
	if len(got) != len(want) {
		t.Errorf("got %d items, want %d", len(got), len(want))
	}
}

func auditRows(t *testing.T, n *node) (rows []*hexrv1.AuditRow) {
	op := n.as(t, operator)
	for req := (&hexrv1.QueryRequest{PageSize: 1000}); ; {
		page := must(op.audit.Query(t.Context(), req))
		rows = append(rows, page.GetRows()...)
		if req.Cursor = page.GetNextCursor(); req.GetCursor() == "" {
			return rows
		}
	}
}
