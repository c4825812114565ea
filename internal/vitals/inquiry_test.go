package vitals

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/tasks"
)

const tick = 100 * time.Millisecond

type peersFunc func(ctx context.Context, id, addr string) (*Report, error)

func (f peersFunc) Status(ctx context.Context, id, addr string) (*Report, error) {
	return f(ctx, id, addr)
}

func newInquiry(peers peersFunc) *Inquiry {
	return &Inquiry{Peers: peers, Tasks: tasks.New(slog.New(slog.DiscardHandler), func() {})}
}

func TestHungMemberDelaysNoOtherEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var questionsToN2 atomic.Int64
		q := newInquiry(func(ctx context.Context, id, _ string) (*Report, error) {
			if id == "n2" {
				questionsToN2.Add(1)
				<-ctx.Done()
			}
			return &Report{Id: id}, ctx.Err()
		})
		voters := []*fsmpb.Server{{Id: "n2"}, {Id: "n3"}}
		for index := range uint64(3) {
			q.Ask(&Report{LastIndex: index}, voters...)
			time.Sleep(tick)
			if all := q.Entries(voters...); len(all.Running()) != 1 || all[1].Asker.LastIndex != index || all.AllAsked() {
				t.Errorf("after question %d: %+v", index, all)
			}
		}
		q.Await(t.Context(), func() bool { return q.Entries(voters...).AllAsked() })
		if all := q.Entries(voters...); len(all.Running()) != 1 || time.Since(all[0].AskedAt) != AskTimeout || questionsToN2.Load() != 1 {
			t.Errorf("after the timeout: %+v; n2 got %d questions", all, questionsToN2.Load())
		}
	})
}

func TestSilentMemberKeepsItsLastReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		report, n2 := &Report{Disk: uint32(spaceLow)}, &fsmpb.Server{Id: "n2"}
		var err error
		q := newInquiry(func(context.Context, string, string) (*Report, error) { return report, err })
		q.Ask(nil, n2)
		synctest.Wait()
		report, err = nil, errors.New("away")
		q.Ask(nil, n2)
		synctest.Wait()
		if e := q.Entries(n2)[0]; e.Answered || Space(e.GetDisk()) != spaceLow {
			t.Errorf("%+v", e)
		}
	})
}
