package store

import (
	"sync"

	"github.com/hexrdev/hexrd/fsm"
)

// watchers holds the watches that wait for changes, by scope. An entry wakes only the watches of the scopes that it changed.
type watchers struct {
	mu  sync.Mutex
	all map[string]map[watcher]struct{} // by log key
}

// watcher has room for one wake, so that none is lost.
type watcher chan struct{}

// Watch returns a channel that gets a value when one of the scopes changes, until stop is called. Read the changes once at the start,
// and again after each value.
func (s *Store) Watch(scopes []string) (woken <-chan struct{}, stop func()) {
	w, ws := make(watcher, 1), &s.watchers
	var keys []string
	for _, scope := range scopes {
		keys = append(keys, string(fsm.ChangeLogKey(&fsmRows{reader: reader{codec: s.codec}}, scope)))
	}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, k := range keys {
		if ws.all == nil {
			ws.all = map[string]map[watcher]struct{}{}
		}
		if ws.all[k] == nil {
			ws.all[k] = map[watcher]struct{}{}
		}
		ws.all[k][w] = struct{}{}
	}
	return w, func() { ws.remove(w, keys) }
}

func (ws *watchers) remove(w watcher, keys []string) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, k := range keys {
		if delete(ws.all[k], w); len(ws.all[k]) == 0 {
			delete(ws.all, k)
		}
	}
}

func (w watcher) wake() {
	select {
	case w <- struct{}{}:
	default: // it is awake
	}
}

// wake wakes the watchers of every change log among the keys that an entry wrote.
func (ws *watchers) wake(written []rowID) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if len(ws.all) == 0 {
		return
	}
	for _, id := range written {
		if id.table != fsm.TableChangeLog {
			continue
		}
		for w := range ws.all[id.key] {
			w.wake()
		}
	}
}

// wakeAll is for a store whose content was replaced.
func (ws *watchers) wakeAll() {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, of := range ws.all {
		for w := range of {
			w.wake()
		}
	}
}
