package quarantine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/localstate"
)

// auditor reads the audit. An agent would see only the rows of one role.
const auditor = "/hexr/auditor/dev"

// file stores an agent's ledger. It belongs to no project, since the agent's secrets can be used in any directory.
type file struct {
	devDir string
	agent  string // TENANT/AGENT
	name   string
}

func fileOf(devDir string, id hexrv1.ID) file { return fileFor(devDir, id.Tenant+"/"+id.Agent) }

func fileFor(devDir, agent string) file {
	return file{devDir, agent, filepath.Join(localstate.Quarantine.Path(devDir), strings.ReplaceAll(agent, "/", "+")+".json")}
}

// Mark records that a sandboxed program could edit the source of TENANT/AGENT. The record is the agent's ledger, so it applies in
// every directory, and backups have it.
func Mark(ctx context.Context, devDir, agent string) error {
	f := fileFor(devDir, agent)
	if f.exists() {
		return nil
	}
	if err := durable.MakeDir(filepath.Dir(f.name)); err != nil {
		return err
	}
	_, err := f.update(ctx, func(*ledger) error { return nil })
	return err
}

// IsMarked reports whether Mark or Begin was ever called for TENANT/AGENT.
func IsMarked(devDir, agent string) bool { return fileFor(devDir, agent).exists() }

// running names the lock that the agent's sandboxes share. It is taken only during an update.
func (f file) running() string { return f.name + ".running" }

// exists says yes in doubt.
func (f file) exists() bool {
	if f.devDir == "" {
		return false
	}
	_, err := os.Stat(f.name)
	return !errors.Is(err, fs.ErrNotExist)
}

func (f file) update(ctx context.Context, change func(*ledger) error) (ledger, error) {
	l, err := durable.UpdateJSON(ctx, f.name, change)
	if err != nil {
		err = fmt.Errorf("check what the sandboxes of %s have stored: %w", f.agent, err)
	}
	return l, err
}

// settle brings an open ledger up to date, and closes it if no sandbox runs.
func (f file) settle(ctx context.Context, l *ledger) error {
	if !l.Open {
		return nil
	}
	idle, err := durable.Lock(f.running()) // first, or a sandbox could put and exit after the query
	if errors.Is(err, durable.ErrLocked) {
		return f.readAudit(ctx, l)
	}
	if err != nil {
		return err
	}
	err = errors.Join(idle.Close(), f.readAudit(ctx, l))
	l.Open = false
	return err
}

// readAudit gives the ledger the agent's new rows. A query goes through the log, so it sees every completed write.
func (f file) readAudit(ctx context.Context, l *ledger) error {
	c, err := dev.Dial(ctx, f.devDir, auditor)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	query := &hexrv1.QueryRequest{Caller: "agent/" + f.agent, Since: timestamppb.New(l.Since), PageSize: 1000}
	for {
		page, err := calls.Patiently(ctx, func() (*hexrv1.QueryResponse, error) { return c.AuditPage(ctx, query) })
		for _, row := range page.GetRows() {
			l.read(row)
		}
		if query.Cursor = page.GetNextCursor(); query.Cursor == "" {
			return err
		}
	}
}
