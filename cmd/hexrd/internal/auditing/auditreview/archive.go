package auditreview

import (
	"context"
	"fmt"
	"time"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auditing/archive"
)

// VerifyArchive verifies the rows of an archive from v.Since on, and asks no node. key is the log's. It fails if v.Since selects no
// row, because an archive that no longer grows would otherwise pass.
func (v *Verification) VerifyArchive(ctx context.Context, a *archive.Archive, key string) (err error) {
	if v.First, err = firstRow(ctx, a, v.Since); err != nil {
		return err
	}
	older, err := a.TreeAt(ctx, v.First)
	if err != nil {
		return err
	}
	v.verifier, v.Now = audit.NewVerifier(older), a.Checkpoint
	v.verifier.Expect("the archive's checkpoint", a.Size, a.Root)
	if err := v.expectSaved(ctx, a, key); err != nil {
		return err
	}
	if a.Witnessed.Note != nil {
		if err := v.expect(ctx, a, "the witnessed checkpoint", a.Witnessed.Checkpoint); err != nil {
			return err
		}
	}
	for row, err := range a.RowsFrom(ctx, v.First) {
		if err == nil {
			err = v.add(row)
		}
		if err != nil {
			return err
		}
	}
	_, err = v.verifier.Finish()
	return err
}

// firstRow returns the index of the first row to verify.
func firstRow(ctx context.Context, a *archive.Archive, since int64) (uint64, error) {
	if since == 0 {
		return 0, nil
	}
	first, err := a.FirstSince(ctx, since)
	if err != nil || first < a.Size {
		return first, err
	}
	last, err := a.LastRow(ctx)
	if err != nil {
		return 0, err
	}
	return 0, fmt.Errorf("the archive has no row since %s; its last row was recorded at %s: check that the archiver is running. "+
		"To verify an old archive, leave out --since", time.Unix(0, since).Format(time.DateTime), time.Unix(0, last.Time).Format(time.DateTime))
}

// expectSaved requires the archive to continue the checkpoint that Load read, if any.
func (v *Verification) expectSaved(ctx context.Context, a *archive.Archive, key string) error {
	if v.Before == nil {
		return nil
	}
	if _, err := audit.OpenCheckpoint(v.note, key); err != nil {
		return err
	}
	if v.Before.Size > a.Size {
		return fmt.Errorf("the archive has %d rows, but the checkpoint has %d: the archive is behind or was "+
			"truncated, so verify again after the next `hexrd audit archive`. %s", a.Size, v.Before.Size, afterRecovery)
	}
	return v.expect(ctx, a, "the saved checkpoint", *v.Before)
}

// expect requires the archive to continue a checkpoint. The verifier checks that when it reaches the checkpoint's size. If it
// starts beyond that size, the tiles must prove it.
func (v *Verification) expect(ctx context.Context, a *archive.Archive, name string, c audit.Checkpoint) error {
	if c.Size >= v.First {
		v.verifier.Expect(name, c.Size, c.Root)
		return nil
	}
	if err := a.VerifyExtends(ctx, c); err != nil {
		return fmt.Errorf("check %s: %w", name, err)
	}
	return nil
}
