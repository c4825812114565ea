package auditreview

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const (
	auditorPath = "/hexr/auditor/ben"
	// retryTime is how long the client itself retries a call. It is also the life of a short SVID.
	retryTime = 4 * time.Second
)

// startLongAudit returns a cluster with more rows than a stream buffers.
func startLongAudit(t *testing.T, nodes int) *testcluster.Cluster {
	t.Helper()
	c := testcluster.Start(t, nodes)
	agent, paths := c.Client("/agent/acme/bot/main"), make([]string, 100)
	for i := range paths {
		paths[i] = fmt.Sprint(strings.Repeat("missing/", 12), i)
	}
	for range 30 {
		if _, err := agent.BatchGet(t.Context(), paths, ""); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// verifyAcross calls fault at the first row, and stalls there until the client no longer retries.
func verifyAcross(t *testing.T, cfg client.Config, fault func()) (*Verification, error) {
	t.Helper()
	cfg.Timeout, cfg.OnlyAddrs = retryTime, true
	var begun time.Time
	v := &Verification{Progress: func(done, _ uint64) {
		if done > 0 {
			return
		}
		if !begun.IsZero() {
			t.Fatal("the verification started over")
		}
		begun = time.Now()
		fault()
		testcluster.Until(t, "the call's time to pass", func() bool { return time.Since(begun) > retryTime })
	}}
	return v, v.VerifyCluster(t.Context(), testcluster.Dial(t, cfg))
}

func TestVerificationOutlastsItsSVID(t *testing.T) {
	t.Parallel()
	c := startLongAudit(t, 1)
	if _, err := verifyAcross(t, client.Config{Addrs: c.Addresses(), Socket: c.Socket(auditorPath, retryTime)}, func() {}); err != nil {
		t.Fatal(err)
	}
	if len(c.Granted("audit.verify")) < 2 {
		t.Error("the stream did not break")
	}
}

func TestVerificationOutlastsItsNode(t *testing.T) {
	t.Parallel()
	c := startLongAudit(t, 3)
	leader := c.Leader()
	followers := slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(id string) bool { return id == leader })
	v, err := verifyAcross(t, client.Config{Addrs: c.Addresses(followers...), Socket: c.Socket(auditorPath, time.Hour)}, func() {
		c.Stop(c.Granted("audit.verify")[0].GetNode())
	})
	if err != nil || len(v.Agree) != 3 {
		t.Fatalf("%q agree: %v", v.Agree, err)
	}
	if len(c.Granted("audit.verify")) < 2 {
		t.Error("the stream did not break")
	}
}

func TestVerificationGivesUpWithoutANode(t *testing.T) {
	t.Parallel()
	c := startLongAudit(t, 1)
	_, err := verifyAcross(t, client.Config{Addrs: c.Addresses(), Socket: c.Socket(auditorPath, time.Hour), Retries: 1}, func() { c.Stop("n1") })
	if !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("got %v", err)
	}
}

// TestVerificationKnowsTheMembers: with one address, it needs them to resume, and the stream may use up the caller's rate.
func TestVerificationKnowsTheMembers(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	auditor := testcluster.Dial(t, client.Config{Addrs: c.Addresses(), Socket: c.Socket(auditorPath, time.Hour)})
	var known []string
	v := Verification{Progress: func(_, _ uint64) { known = auditor.MemberAddrs() }}
	if err := v.VerifyCluster(t.Context(), auditor); err != nil || len(known) == 0 {
		t.Errorf("the members at the first row are %q: %v", known, err)
	}
}
