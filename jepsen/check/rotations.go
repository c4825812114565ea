package check

import (
	"errors"
	"fmt"

	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/jepsen/history"
)

// rotations replays the rows of the rotation workload. Only the newest lease may stage and commit, a commit never
// replaces a later put, and readers get a version only once it is committed. A rotator that reports success has committed
// the value that it verified, and one that reports a refusal has committed nothing.
func rotations(e *Evidence) Result {
	r := Result{Name: "rotations"}
	secrets := map[string]*rotated{}
	commits := map[*history.Op]uint64{}
	for row, o := range e.rowsOf("rotation") {
		if secrets[o.Path] == nil {
			secrets[o.Path] = &rotated{values: map[uint64]string{}, leased: map[*history.Op]bool{}}
		}
		if err := secrets[o.Path].apply(row, o); err != nil {
			r.problem("row %d of %s %v", row.Index, name(o), err)
		}
		if row.Operation == audit.OpRotateCommit && row.Outcome == audit.Granted {
			commits[o] = row.Version
		}
	}
	for i := range e.Ops {
		o := &e.Ops[i]
		if o.Workload != "rotation" || o.Kind == history.Put || o.Outcome == history.Unknown {
			continue
		}
		r.Checked++
		switch s := secrets[o.Path]; {
		case o.Kind == history.Rotate && commits[o] != o.Version:
			r.problem("%s reported version %d, but committed version %d (0: none)", name(o), o.Version, commits[o])
		case o.Outcome == history.OK && (s == nil || s.values[o.Version] != o.Got):
			r.problem("%s got %q, which is not the value of version %d", name(o), o.Got, o.Version)
		}
	}
	r.Note = fmt.Sprintf("%d completed", len(commits))
	succeedsAtLast(&r, e, history.Rotate)
	return r
}

// rotated models a secret that is put and rotated, but never deleted.
type rotated struct {
	values          map[uint64]string
	current, staged uint64
	holder          *history.Op // of the lease
	overwritten     bool        // a put came after holder took the lease
	leased          map[*history.Op]bool
}

// apply advances the model by a row, and says what is wrong with it.
func (s *rotated) apply(row *audit.Row, o *history.Op) error {
	granted := row.Outcome == audit.Granted
	switch {
	case o.Kind == history.Get && o.Asked == 0:
		if (granted || row.Outcome == audit.NotFound) && row.Version != s.current {
			return fmt.Errorf("reads version %d; the current one is %d", row.Version, s.current)
		}
	case !granted, row.Operation == audit.OpGet:
	case row.Operation == audit.OpPut:
		s.current, s.staged, s.overwritten = row.Version, 0, true
		return s.add(row.Version, o.Value)
	case row.Operation == audit.OpRotateBegin && !s.leased[o]:
		s.holder, s.leased[o], s.overwritten = o, true, false
	case s.holder != o:
		return fmt.Errorf("grants %s without the lease", row.Operation)
	case row.Operation == audit.OpRotateStage:
		s.staged = row.Version
		return s.add(row.Version, o.Value)
	case row.Operation == audit.OpRotateAbort:
		s.holder, s.staged = nil, 0
	case row.Operation == audit.OpRotateCommit:
		return s.commit(row.Version)
	}
	return nil
}

func (s *rotated) add(version uint64, value string) error {
	if _, used := s.values[version]; used {
		return fmt.Errorf("reuses version %d", version)
	}
	s.values[version] = value
	return nil
}

func (s *rotated) commit(version uint64) error {
	staged := s.staged
	s.current, s.holder, s.staged = version, nil, 0
	switch {
	case s.overwritten:
		return errors.New("replaces a put that was made during the rotation")
	case version != staged:
		return fmt.Errorf("commits version %d, which is not staged", version)
	}
	return nil
}
