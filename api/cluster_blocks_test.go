package api_test

import (
	"strconv"
	"sync"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// TestUnblockedIsAnswered: a get after an unblock was acknowledged is answered by every
// node, also by one that has not applied the unblock yet.
func TestUnblockedIsAnswered(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	f := testcluster.Start(t, 3)
	const agent = "agent/acme/bot"
	var bots []*client.Client
	for _, id := range []string{"n1", "n2", "n3"} {
		bots = append(bots, f.Client("/"+agent+"/main", id))
	}
	if _, err := bots[0].Put(t.Context(), "k", []byte("v"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for range 20 {
		if err := f.Operator.Block(t.Context(), agent); err != nil {
			t.Fatal(err)
		}
		testcluster.Until(t, "the block to be known", func() bool {
			for _, bot := range bots {
				if _, err := bot.Get(t.Context(), "k"); err == nil {
					return false
				}
			}
			return true
		})
		if err := f.Operator.Unblock(t.Context(), agent); err != nil {
			t.Fatal(err)
		}
		var gets sync.WaitGroup
		for _, bot := range bots {
			gets.Go(func() {
				if _, err := bot.Get(t.Context(), "k"); err != nil {
					t.Errorf("after an unblock: %v", err)
				}
			})
		}
		gets.Wait()
	}
}

// TestBlockEndsAFlood: each call of a blocked agent has an audit row. So a block must slow it down, or it would go on
// filling the disks of all nodes, directly or through a broker.
func TestBlockEndsAFlood(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const burst = 20
	l, ctx := newLimited(t), t.Context()
	l.putOpenAI(realKey, openAI)
	agent, broker := l.Client(botPath), l.Client(brokerPath)
	token := agentToken(t, l.Authority, botPath, audienceOf(brokerPath))
	l.set("rate_per_second", "1000000", "rate_burst", strconv.Itoa(burst))
	if err := l.Operator.Block(ctx, "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	_, err := agent.Get(ctx, "openai")
	refused(t, "the first call", err, "BLOCKED")
	var used error
	for range 10 * burst {
		_, err = agent.Get(ctx, "openai")
		_, used = broker.Use(ctx, completion(token))
	}
	refused(t, "the last get", err, "BLOCKED")
	refused(t, "the last use", used, "BLOCKED")
	l.wantFewBlockedRows(burst, began)
	if err := l.Operator.Unblock(ctx, "agent/acme/bot"); err != nil {
		t.Fatal(err)
	}
	testcluster.Until(t, "the agent to be served again", func() bool {
		_, err := agent.Put(ctx, "k", []byte("v"), client.PutOptions{})
		return err == nil
	})
}

// TestBlockEndsABrokersFlood: a broker that was taken over holds its agents' tokens, and each use counts for its agent. After
// a block it can neither use up their rates nor fill the disks in their names. It still learns that running requests must end.
func TestBlockEndsABrokersFlood(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const burst, brokerBurst = 20, 200
	l, ctx := newLimited(t), t.Context()
	l.putOpenAI(realKey, openAI)
	broker, token := l.Client(brokerPath), agentToken(t, l.Authority, botPath, audienceOf(brokerPath))
	l.set("rate_per_second", "1000000", "rate_burst", strconv.Itoa(burst))
	if err := l.Operator.Block(ctx, audienceOf(brokerPath)); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	for range 2 * brokerBurst {
		_, _ = broker.Use(ctx, completion(token))
	}
	refused(t, "a check after the flood", checkUse(ctx, broker, token), "BLOCKED")
	l.wantFewBlockedRows(brokerBurst, began)
}

// wantFewBlockedRows fails the test if the log has refused more blocked calls than a burst, and one a second since began.
func (l *limited) wantFewBlockedRows(burst int, began time.Time) {
	l.t.Helper()
	rows, most := 0, burst+1+int(time.Since(began).Seconds())
	for _, err := range l.Operator.AuditQuery(l.t.Context(), &hexrv1.QueryRequest{Outcome: "blocked", PageSize: 1000}) {
		if err != nil {
			l.t.Fatal(err)
		}
		rows++
	}
	if rows > most {
		l.t.Errorf("the blocked caller added %d rows, want at most %d", rows, most)
	}
}
