package api_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestPagesOfAQueryEnd: each page of an audit query has an audit row itself, which the pages after
// it don't show. Otherwise small pages would go on for ever.
func TestPagesOfAQueryEnd(t *testing.T) {
	t.Parallel()
	auditor := startNode(t).Client("/hexr/auditor/ben")
	indexes := map[uint64]bool{}
	for r, err := range auditor.AuditQuery(t.Context(), &hexrv1.QueryRequest{PageSize: 1}) {
		if err != nil {
			t.Fatal(err)
		}
		if r.GetOperation() == "audit.query" {
			t.Fatalf("row %d is of the query itself", r.GetIndex())
		}
		indexes[r.GetIndex()] = true
	}
	if len(indexes) == 0 || !indexes[0] || !indexes[uint64(len(indexes)-1)] {
		t.Errorf("rows are missing among %v", indexes)
	}
}

// TestTailLetsRowsGather: a tail looks ten times a second at most, however many entries come. Each look costs the node, also
// for an agent whose rows are few among all.
func TestTailLetsRowsGather(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const gets = 300
	agent := startNode(t).Client("/agent/acme/bot/main")
	first, looks, rows, enough := uint64(0), 0, 0, errors.New("enough")
	tail := make(chan error, 1)
	begin := time.Now()
	go func() {
		tail <- agent.AuditTailPages(t.Context(), &hexrv1.TailRequest{From: &first}, func(page *hexrv1.TailResponse) error {
			looks++
			if rows += len(page.GetRows()); rows > gets {
				return enough
			}
			return nil
		})
	}()
	for range gets {
		if _, err := agent.Get(t.Context(), "k"); !errors.Is(err, client.ErrNotFound) {
			t.Fatal(err)
		}
	}
	if err := <-tail; !errors.Is(err, enough) {
		t.Fatal(err)
	}
	if most := int(time.Since(begin)/(100*time.Millisecond)) + 3; looks > most {
		t.Errorf("%d looks, want %d at most", looks, most)
	}
}

// TestAuditorOfOneTenant sees what that tenant's callers did, and what others did to its secrets, and nothing of other tenants.
func TestAuditorOfOneTenant(t *testing.T) {
	t.Parallel()
	c := startNode(t)
	for _, agent := range []string{"/agent/acme/bot/main", "/agent/other/bot/main"} {
		if _, err := c.Client(agent).Put(t.Context(), "shared-name", []byte("x"), client.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	for _, err := range c.Client("/hexr/operator/ann").List(t.Context(), client.ListOptions{Scope: "spiffe://hexr.cloud/agent/acme/*"}) {
		if err != nil {
			t.Fatal(err)
		}
	}
	auditor := c.Client("/hexr/auditor/acme/eve")
	seen := map[string]bool{}
	check := func(r *hexrv1.AuditRow) {
		seen[r.GetOperation()] = true
		if strings.Contains(r.GetCaller()+r.GetScope(), "other") || !strings.Contains(r.GetCaller()+r.GetTakenFor()+r.GetScope(), "/acme/") {
			t.Errorf("it sees %v", r)
		}
	}
	rule := &hexrv1.IdentityRule{Id: "spiffe://hexr.cloud/people/eve", Class: "auditor", Tenant: "acme", Name: "eve"}
	if _, err := c.Client("/hexr/operator/ann").AddIdentity(t.Context(), rule); err != nil {
		t.Fatal(err)
	}
	for r, err := range c.Client("/hexr/auditor/ben").AuditQuery(t.Context(), &hexrv1.QueryRequest{Operation: "identity.add"}) {
		if err != nil || r.GetDetail() != rule.GetId()+" as auditor acme/eve" {
			t.Errorf("the rule is on record as %q, %v", r.GetDetail(), err)
		}
	}
	byRule := c.Client("/people/eve")
	for path, auditor := range map[string]*client.Client{"": byRule, "shared-name": auditor} {
		for r, err := range auditor.AuditQuery(t.Context(), &hexrv1.QueryRequest{Path: path}) {
			if err != nil {
				t.Fatal(err)
			}
			check(r)
		}
	}
	if !seen["put"] || !seen["list"] {
		t.Errorf("it sees %v alone", seen)
	}
	clear(seen)
	for r, err := range auditor.AuditQuery(t.Context(), &hexrv1.QueryRequest{Caller: "agent/acme/bot"}) {
		if err != nil {
			t.Fatal(err)
		}
		check(r)
	}
	if !seen["put"] || len(seen) > 1 {
		t.Errorf("of an agent with all its processes it sees %v", seen)
	}
	first, enough := uint64(0), errors.New("enough")
	err := auditor.AuditTail(t.Context(), &hexrv1.TailRequest{From: &first}, func(r *hexrv1.AuditRow) error {
		check(r)
		if r.GetOperation() == "audit.tail" {
			return enough
		}
		return nil
	})
	if !errors.Is(err, enough) {
		t.Error(err)
	}

	for what, do := range map[string]func(context.Context) error{
		"a query for another tenant's agent": func(ctx context.Context) error {
			_, err := auditor.AuditPage(ctx, &hexrv1.QueryRequest{Caller: "spiffe://hexr.cloud/agent/other/bot/main"})
			return err
		},
		"a query for another tenant's agent with all its processes": func(ctx context.Context) error {
			_, err := auditor.AuditPage(ctx, &hexrv1.QueryRequest{Caller: "agent/other/bot"})
			return err
		},
		"a checkpoint": func(ctx context.Context) error {
			_, err := auditor.AuditCheckpoint(ctx, &hexrv1.CheckpointRequest{})
			return err
		},
		"all rows": func(ctx context.Context) error {
			return auditor.AuditVerify(ctx, &hexrv1.VerifyRequest{}, func(*hexrv1.VerifyHeader) error { return nil }, func([]byte) error { return nil })
		},
		"what is archived": func(ctx context.Context) error { return auditor.AuditArchived(ctx, nil) },
	} {
		if err := do(t.Context()); !errors.Is(err, client.ErrDenied) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if err := auditor.AuditArchived(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "callers of class tenant auditor cannot use this method; it requires auditor") {
		t.Errorf("it says: %v", err)
	}
}

// TestQueryForAnAgent: it finds what all processes of the agent did, also those that a rule takes for it. A caller that no
// row can have is refused: no rows would look like an answer.
func TestQueryForAnAgent(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startNode(t)
	rule := &hexrv1.IdentityRule{Id: "spiffe://hexr.cloud/ns/acme/sa/{agent}", Class: "agent", Tenant: "acme"}
	if _, err := c.Client("/hexr/operator/ann").AddIdentity(t.Context(), rule); err != nil {
		t.Fatal(err)
	}
	for _, agent := range []string{"/agent/acme/bot/main", "/agent/acme/bot/planner", "/ns/acme/sa/bot", "/agent/acme/bottle/main"} {
		if _, err := c.Client(agent).Get(t.Context(), "key"); !errors.Is(err, client.ErrNotFound) {
			t.Fatal(err)
		}
	}
	auditor := c.Client("/hexr/auditor/ben")
	for _, path := range []string{"", "key"} {
		var callers []string
		for r, err := range auditor.AuditQuery(t.Context(), &hexrv1.QueryRequest{Caller: "agent/acme/bot", Path: path}) {
			if err != nil {
				t.Fatal(err)
			}
			callers = append(callers, strings.TrimPrefix(r.GetCaller(), "spiffe://hexr.cloud"))
		}
		if got := strings.Join(callers, " "); got != "/agent/acme/bot/main /agent/acme/bot/planner /ns/acme/sa/bot" {
			t.Errorf("with the path %q it finds %s", path, got)
		}
	}
	page, err := auditor.AuditPage(t.Context(), &hexrv1.QueryRequest{Caller: "spiffe://hexr.cloud/agent/acme/bot/main"})
	if err != nil || len(page.GetRows()) != 2 {
		t.Errorf("the ID that the pod's cloud tokens carry finds %d rows: %v", len(page.GetRows()), err)
	}
	for _, caller := range []string{"bot", "acme/bot", "agent/acme/", "agent//bot", "agent/acme/bot/main", "spiffe://hexr.cloud/agent/acme/bot", "spiffe://hexr.cloud/agent/acme/bot/*"} {
		_, err := auditor.AuditPage(t.Context(), &hexrv1.QueryRequest{Caller: caller})
		tail := auditor.AuditTail(t.Context(), &hexrv1.TailRequest{Caller: caller}, func(*hexrv1.AuditRow) error { return nil })
		for _, err := range []error{err, tail} {
			if !errors.Is(err, client.ErrInvalid) || !strings.Contains(err.Error(), "agent/TENANT/AGENT") {
				t.Errorf("%s: %v", caller, err)
			}
		}
	}
}

// TestCanaryLooksLikeAnySecret: an auditor sees who read a canary. The agent finds no difference to another refusal, also in
// its own part of the audit.
func TestCanaryLooksLikeAnySecret(t *testing.T) {
	t.Parallel()
	c := startNode(t)
	agent, auditor := c.Client("/agent/acme/bot/main"), c.Client("/hexr/auditor/ben")
	o := client.PutOptions{Scope: "spiffe://hexr.cloud/agent/acme/*", Canary: "refuse"}
	if _, err := agent.Put(t.Context(), "trap", []byte("x"), o); !errors.Is(err, client.ErrDenied) {
		t.Errorf("an agent makes a canary: %v", err)
	}
	if _, err := c.Client("/hexr/provisioner/acme/ci").Put(t.Context(), "trap", []byte("x"), o); err != nil {
		t.Fatal(err)
	}
	if secret, err := agent.Get(t.Context(), "trap"); !errors.Is(err, client.ErrDenied) || strings.Contains(err.Error(), "canary") {
		t.Errorf("the agent gets %v, %v", secret, err)
	}
	count := func(who *client.Client, outcome string) (rows int) {
		t.Helper()
		for r, err := range who.AuditQuery(t.Context(), &hexrv1.QueryRequest{Path: "trap", Operation: "get", Outcome: outcome}) {
			if err != nil {
				t.Fatal(err)
			}
			if who == agent && r.GetOutcome() != "denied" {
				t.Errorf("the agent sees %v", r)
			}
			rows++
		}
		return rows
	}
	if count(auditor, "canary") != 1 || count(agent, "canary") != 0 || count(agent, "denied") != 1 || count(agent, "") != 1 {
		t.Error("the row of the canary is not where it belongs")
	}
	if !strings.Contains(c.Metrics("n1"), "hexrd_canary_reads_total 1") {
		t.Error("no metric tells of it")
	}
}

// TestBlockingCanaryLooksLikeAnySecret: once it is unblocked, the agent finds no word of the block in that read's row.
func TestBlockingCanaryLooksLikeAnySecret(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := startNode(t)
	agent := c.Client("/agent/acme/bot/main")
	o := client.PutOptions{Scope: "spiffe://hexr.cloud/agent/acme/*", Canary: "block"}
	if _, err := c.Client("/hexr/provisioner/acme/ci").Put(t.Context(), "trap", []byte("x"), o); err != nil {
		t.Fatal(err)
	}
	_, _ = agent.Get(t.Context(), "trap")
	if err := c.Operator.Unblock(t.Context(), "spiffe://hexr.cloud/agent/acme/bot/main"); err != nil {
		t.Fatal(err)
	}
	page, err := c.Client("/agent/acme/bot/main").AuditPage(t.Context(), &hexrv1.QueryRequest{Path: "trap", Operation: "get"})
	if err != nil || len(page.GetRows()) == 0 || page.GetRows()[0].GetDetail() != "" {
		t.Errorf("the agent sees %v: %v", page.GetRows(), err)
	}
}

// TestQueryWithFarDates: people write the year 9999 for "no end", and nanoseconds overflow long before that.
func TestQueryWithFarDates(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	auditor := startNode(t).Client("/hexr/auditor/ben")
	for _, year := range []int{2300, 2600, 9999} {
		far := timestamppb.New(time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC))
		if page, err := auditor.AuditPage(t.Context(), &hexrv1.QueryRequest{Until: far}); err != nil || len(page.GetRows()) == 0 {
			t.Errorf("no rows until %d: %v", year, err)
		}
		if page, err := auditor.AuditPage(t.Context(), &hexrv1.QueryRequest{Since: far}); err != nil || len(page.GetRows()) > 0 {
			t.Errorf("%d rows since %d: %v", len(page.GetRows()), year, err)
		}
	}
}
