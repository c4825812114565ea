package node

import (
	"context"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// runAudit has audit rows removed that are archived and older than the cluster keeps them, while this node leads.
func (e expiry) runAudit(ctx context.Context) {
	for sleep.For(ctx, e.cfg.Limits.IdleInterval) {
		if err := e.removeRows(ctx); err != nil && ctx.Err() == nil {
			e.cfg.Logger.Info("could not remove archived audit rows; will retry", "error", err)
		}
	}
}

// removeRows decides on the leader which rows are old enough. All nodes remove them with the same entry.
func (e expiry) removeRows(ctx context.Context) error {
	st := e.store.State()
	keep := st.Settings.GetAuditKeep()
	if !e.members.Leads() || keep == 0 || st.Removable() < st.RemovedRows+audit.RemovalUnit {
		return nil
	}
	newest := st.Time - keep
	old, err := e.store.RowsBefore(newest)
	if err != nil {
		return err
	}
	rows := min(old, st.Removable())
	if rows -= rows % audit.RemovalUnit; rows <= st.RemovedRows {
		return nil
	}
	within, cancel := context.WithTimeout(ctx, rpcTimeout)
	defer cancel()
	a := e.access()
	a.Op = &fsmpb.Access_AuditRemove{AuditRemove: &fsmpb.AuditRemove{Rows: rows, Newest: newest}}
	_, _, err = e.do(within, []*fsmpb.Access{a})
	return err
}
