package ui

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
)

// callTimeout bounds what a page waits for the cluster.
const callTimeout = 10 * time.Second

// viewer is who looks at the page: a client with that identity, and the accesses that it may see.
type viewer struct {
	client   *client.Client
	recorder importer.Recorder
	trace    string   // the ID that the console's calls have in the audit log
	feed     feed     // empty where the viewer may see no accesses
	names    sync.Map // of nodes, by address
	// provisioner lets the viewer of a project or a context change secrets without switching identity. Elsewhere it is nil.
	provisioner *viewer
	choice      string // the identity as it was chosen in the menu; empty: the console started with it

	mu  sync.Mutex
	who *hexrv1.WhoAmIResponse // as a node said last
}

func newViewer(ctx context.Context, cfg client.Config, dev bool, recorder importer.Recorder) (*viewer, error) {
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return nil, err
	}
	who, err := c.WhoAmI(ctx)
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	v := &viewer{client: c, recorder: recorder, trace: traceOf(ctx), who: who, feed: feed{dev: dev}}
	if maySeeAudit(who.GetClass()) {
		v.feed.start(ctx, c)
	}
	return v, nil
}

// maySeeAudit: of the classes that look at a page, provisioners and brokers see no accesses.
func maySeeAudit(class string) bool { return class != "provisioner" && class != "broker" }

func (v *viewer) close() (err error) {
	if v.provisioner != nil {
		err = v.provisioner.close()
	}
	v.feed.close()
	return errors.Join(err, v.client.Close())
}

// refresh asks who the viewer is now, and where the nodes are. Without an answer the last one counts.
func (v *viewer) refresh(ctx context.Context) *hexrv1.WhoAmIResponse {
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	who, err := v.client.WhoAmI(ctx)
	v.mu.Lock()
	defer v.mu.Unlock()
	if err == nil {
		v.who = who
	}
	return v.who
}

func (v *viewer) class() string { return v.identity().GetClass() }

func (v *viewer) identity() *hexrv1.WhoAmIResponse {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.who
}

// id is the identity that decides the viewer's rights. Only agents and provisioners have a tenant in it.
func (v *viewer) id() hexrv1.ID { return hexrv1.SplitID(v.identity().GetTakenFor()) }

// onSecrets returns the viewer of the pages about secrets and requests.
func (v *viewer) onSecrets() *viewer { return cmp.Or(v.provisioner, v) }
