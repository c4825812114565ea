package tokens

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/hashicorp/golang-lru/v2/simplelru"

	"github.com/hexrdev/hexrd/client"
)

const (
	maxTokens = 4096
	// failurePause is how long a failed fetch is not repeated, so that an agent's retries don't flood the provider.
	failurePause = 5 * time.Second
	// slowFetch is how long a fetch delays the requests that could use the previous token.
	slowFetch = 2 * time.Second
	// drainTimeout lets a refresh that has just begun finish and commit.
	drainTimeout = fetchTimeout + 15*time.Second
)

// Cache keeps tokens for half their life, and runs one fetch at a time for each key. A fetch outlives the request that
// started it, so an agent that hangs up cannot lose a rotated refresh token.
type Cache struct {
	// unsaved has the refresh tokens whose commit failed, by the token that each replaces. If the cluster still holds that
	// one, the next renewal sends its successor instead.
	unsaved *lru.Cache[key, client.Value]

	mu      sync.Mutex
	entries *simplelru.LRU[any, *entry]
	running map[*attempt]context.CancelFunc
}

type entry struct {
	token *Token
	last  *attempt
}

// attempt is one fetch. Its outcome is set before done is closed.
type attempt struct {
	began time.Time
	done  chan struct{}
	outcome
}

type outcome struct {
	token *Token
	err   error
	retry time.Time // until then, requests get err without another fetch
}

// NewCache returns an empty cache.
func NewCache() *Cache {
	entries, _ := simplelru.NewLRU[any, *entry](maxTokens, nil) // the size is its only error
	unsaved, _ := lru.New[key, client.Value](maxTokens)
	return &Cache{unsaved: unsaved, entries: entries, running: map[*attempt]context.CancelFunc{}}
}

// Get returns the token for a comparable key. While the provider is slow or unavailable, it returns the previous token until
// that expires. fetch must limit its own duration.
func (c *Cache) Get(ctx context.Context, key any, fetch func(context.Context) (*Token, error)) (*Token, error) {
	return c.get(ctx, key, nil, func(ctx context.Context) outcome {
		token, err := fetch(ctx)
		if err != nil {
			return outcome{err: err, retry: time.Now().Add(failurePause)}
		}
		return outcome{token: token}
	})
}

// get starts from the stored token, if the key is new.
func (c *Cache) get(ctx context.Context, key any, stored *Token, fetch func(context.Context) outcome) (*Token, error) {
	old, next := c.lookup(ctx, key, stored, fetch)
	if next == nil {
		return old, nil
	}
	slow := time.After(time.Until(next.began.Add(slowFetch)))
	for !next.finished() {
		select {
		case <-next.done:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-slow:
			if old.valid() {
				return old, nil
			}
		}
	}
	if (errors.Is(next.err, client.ErrUnavailable) || errors.Is(next.err, errRejected)) && old.valid() {
		return old, nil
	}
	return next.token, next.err
}

// lookup returns the key's token and, unless it is fresh, the attempt to replace it.
func (c *Cache) lookup(ctx context.Context, key any, stored *Token, fetch func(context.Context) outcome) (*Token, *attempt) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, ok := c.entries.Get(key)
	if !ok {
		e = &entry{token: stored}
		c.entries.Add(key, e)
	}
	if e.token.fresh() {
		return e.token, nil
	}
	if e.last == nil || e.last.finished() && !time.Now().Before(e.last.retry) {
		e.last = &attempt{began: time.Now(), done: make(chan struct{})}
		ctx, c.running[e.last] = context.WithCancel(context.WithoutCancel(ctx))
		go func() { c.finish(e, fetch(ctx)) }()
	}
	return e.token, e.last
}

func (c *Cache) finish(e *entry, o outcome) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if o.err == nil {
		e.token = o.token
	}
	e.last.outcome = o
	close(e.last.done)
	c.running[e.last]()
	delete(c.running, e.last)
}

func (a *attempt) finished() bool {
	select {
	case <-a.done:
		return true
	default:
		return false
	}
}

// Drain waits for the running fetches, and cancels them after drainTimeout.
func (c *Cache) Drain() {
	c.mu.Lock()
	running := maps.Clone(c.running)
	c.mu.Unlock()
	deadline := time.Now().Add(drainTimeout)
	for a, cancel := range running {
		late := time.AfterFunc(time.Until(deadline), cancel)
		<-a.done
		late.Stop()
	}
}
