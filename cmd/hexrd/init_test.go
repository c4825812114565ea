package main

import (
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
	"github.com/hexrdev/hexrd/server"
)

// TestInitWithoutTokens does what the Helm chart does: three nodes start together with the same flags, and a job makes the
// first one begin a cluster, however often it runs. The others join by their SPIFFE ID alone.
func TestInitWithoutTokens(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	c := testcluster.New(t)
	ids := []string{"hexrd-0", "hexrd-1", "hexrd-2"}
	for _, id := range ids {
		c.Add(id)
	}
	opened := make(chan error, len(ids))
	for _, id := range ids {
		cfg := c.Config(id)
		cfg.Join, cfg.TokenFile = c.Addresses(), ""
		go func() {
			s, err := server.Open(t.Context(), *cfg)
			if err == nil {
				t.Cleanup(func() { _ = s.Close(context.WithoutCancel(t.Context())) })
			}
			opened <- err
		}()
	}
	socket := c.Socket("/hexr/operator/hexrd-operator", time.Hour)
	begin := func(flags ...string) int {
		return execute(t.Context(), append([]string{"init", "--addr", c.Addr(), "--socket", socket}, flags...), nil, io.Discard, t.Output())
	}
	testcluster.Until(t, "the cluster to begin", func() bool { return begin("--join-without-token") == 0 })
	for range ids {
		if err := <-opened; err != nil {
			t.Fatal(err)
		}
	}
	op := c.Client("/hexr/operator/ann")
	testcluster.Until(t, "three voters", func() bool {
		m, err := op.Members(t.Context())
		return err == nil && m.GetVoters() == 3
	})
	if _, err := op.SetSetting(t.Context(), "join_without_token", "false"); err != nil {
		t.Fatal(err)
	}
	if code := begin("--join-without-token"); code != 0 {
		t.Errorf("again: exit code %d", code)
	}
	if settings, err := op.Settings(t.Context()); settings["join_without_token"] != "false" {
		t.Errorf("a second init changed the setting: %v", err)
	}
	if code := begin(); code != exit.Conflict {
		t.Errorf("without the flag: exit code %d", code)
	}
}

// TestInitTooEarly: the other nodes of --join do not run yet. Scripts take exit code 5 for "there is a cluster", so they must
// not get it here, and `hexrd status` must not tell them that all is well.
func TestInitTooEarly(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	for _, id := range []string{"n1", "n2", "n3"} {
		c.Add(id)
	}
	cfg := c.Config("n1")
	cfg.Join = c.Addresses()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := server.Run(ctx, *cfg); ctx.Err() == nil {
			t.Errorf("n1 ends while it waits: %v", err)
		}
	}()
	defer func() { cancel(); <-ended }()
	socket := c.Socket("/hexr/operator/ann", time.Hour)
	for verb, reason := range map[string]string{"status": "(waiting)", "init": c.Config("n3").Bind} {
		var code int
		testcluster.Until(t, verb+" to reach n1", func() bool {
			var out strings.Builder
			code = execute(t.Context(), []string{verb, "--addr", c.Addr(), "--socket", socket}, nil, &out, &out)
			return strings.Contains(out.String(), reason)
		})
		if code != exit.Unavailable {
			t.Errorf("%s: exit code %d", verb, code)
		}
	}
}
