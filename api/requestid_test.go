package api_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// TestLateTriesChangeNothing: a try that arrives after a later change, whose request was
// answered before, must not undo that change. Operators' changes decide who gets in.
func TestLateTriesChangeNothing(t *testing.T) {
	t.Parallel()
	l := newLimited(t)
	send := func(id, method, path, body string, want int) {
		t.Helper()
		req, err := http.NewRequestWithContext(t.Context(), method, "https://"+l.Addr()+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Idempotency-Key", id)
		resp, err := l.agent("/hexr/operator/ann").Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = resp.Body.Close() }()
		if answer, _ := io.ReadAll(resp.Body); resp.StatusCode != want {
			t.Fatalf("%s %s: %d %s, want %d", method, path, resp.StatusCode, answer, want)
		}
	}
	const setting, blocks, evil = "/v1/cluster/settings/versions_kept", "/v1/cluster/blocks", "?subject=agent/evil"
	send("first", "PUT", setting, `{"value": "3"}`, 200)
	send("second", "PUT", setting, `{"value": "5"}`, 200)
	send("first", "PUT", setting, `{"value": "3"}`, 200)
	send("first", "PUT", setting, `{"value": "4"}`, 400) // another request under that id
	if settings, err := l.Operator.Settings(t.Context()); err != nil || settings["versions_kept"] != "5" {
		t.Errorf("versions_kept is %s after a late try, %v", settings["versions_kept"], err)
	}

	send("refused", "DELETE", blocks+evil, "", 404)
	send("block", "POST", blocks, `{"subject": "agent/evil"}`, 200)
	send("refused", "DELETE", blocks+evil, "", 404)
	send("unblock", "DELETE", blocks+evil, "", 200)
	send("block again", "POST", blocks, `{"subject": "agent/evil"}`, 200)
	send("unblock", "DELETE", blocks+evil, "", 200)
	if blocked, err := l.Operator.ListBlocks(t.Context()); err != nil || len(blocked.GetSubjects()) != 1 {
		t.Errorf("%v are blocked after late tries, %v", blocked, err)
	}
}
