package check

import (
	"strings"
	"time"

	"github.com/hexrdev/hexrd/jepsen/history"
)

// List compares each list of the list workload with the puts and deletes. A secret that certainly existed throughout
// the call must be listed, one that can't have existed must not be, and each version must be a possible one.
func List(e *Evidence) Result {
	r := Result{Name: "list"}
	paths := map[string][]*history.Op{}
	var lists []*history.Op
	for i := range e.Ops {
		o := &e.Ops[i]
		switch {
		case o.Workload != "list" || o.Outcome == history.Refused:
		case o.Mutation():
			paths[o.Path] = append(paths[o.Path], o)
		case o.Outcome == history.OK:
			lists = append(lists, o)
		}
	}
	for _, l := range lists {
		r.Checked++
		listed(&r, l, paths)
	}
	return r
}

func listed(r *Result, l *history.Op, paths map[string][]*history.Op) {
	shown := map[string]uint64{}
	for _, item := range l.Items {
		if _, twice := shown[item.Path]; twice {
			r.problem("%s shows %s twice", name(l), item.Path)
		}
		shown[item.Path] = item.Version
	}
	for path := range shown {
		if len(paths[path]) == 0 {
			r.problem("%s shows %s, which nobody put", name(l), path)
		}
	}
	for path, ops := range paths {
		if !strings.HasPrefix(path, l.Path) {
			continue
		}
		w := window(ops, l)
		version, is := shown[path]
		switch {
		case is && !w.mayBeThere:
			r.problem("%s shows %s, which was deleted before", name(l), path)
		case !is && w.mustBeThere:
			r.problem("%s lacks %s, version %d", name(l), path, w.least)
		case is && (version < w.least || version > w.most):
			r.problem("%s shows version %d of %s, %d to %d are possible", name(l), version, path, w.least, w.most)
		}
	}
}

// seen bounds what a list may show of one path.
type seen struct {
	mayBeThere, mustBeThere bool
	least, most             uint64 // lowest and highest possible version
}

// window computes those bounds from the operations that ended before the list began, and those that began before it
// ended.
func window(ops []*history.Op, l *history.Op) seen {
	var s seen
	var put, gone *history.Op // the last successful put and delete that ended before the list began
	started := uint64(0)      // puts, each of which makes one version at most
	for _, o := range ops {
		if o.Start > l.End {
			continue
		}
		if o.Kind == history.Put && (o.Outcome == history.OK || !o.Decided()) {
			started++
		}
		if o.Outcome != history.OK || o.End > l.Start {
			continue
		}
		if o.Kind == history.Put {
			s.least = max(s.least, o.Version)
			put = later(put, o)
		} else {
			gone = later(gone, o)
		}
	}
	s.most = started
	s.mustBeThere = put != nil && !effective(ops, l, history.Delete, put.Start)
	s.mayBeThere = effective(ops, l, history.Put, 0) && (gone == nil || effective(ops, l, history.Put, gone.Start))
	return s
}

func later(a, b *history.Op) *history.Op {
	if a == nil || b.End > a.End {
		return b
	}
	return a
}

// effective reports whether an operation of that kind may have taken effect between after and the list's end.
func effective(ops []*history.Op, l *history.Op, kind string, after time.Duration) bool {
	for _, o := range ops {
		effect := o.Outcome == history.OK || !o.Decided()
		if o.Kind == kind && effect && o.Start <= l.End && (o.End >= after || !o.Decided()) {
			return true
		}
	}
	return false
}
