package envfiles

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/internal/dev"
)

// brokerLevel is that of a broker which knows every kind of target.
const brokerLevel = 2

// Reader reads an agent's hidden keys as a broker does, but sends no request. Each read has an audit row. It needs the dev cluster's
// CA to become that broker, so it gives nobody a way into another cluster.
type Reader struct {
	Agent       *client.Client
	broker      *client.Client
	provisioner *client.Client
	token       string // the agent's, for the broker
}

// OpenReader connects as the broker of this name, and as a role: TENANT/AGENT/ROLE. The caller must close the reader.
func OpenReader(ctx context.Context, devDir, role, name string) (_ *Reader, err error) {
	r := &Reader{}
	defer func() {
		if err != nil {
			r.Close()
		}
	}()
	tenant, _, _ := strings.Cut(role, "/")
	if r.Agent, err = dev.Dial(ctx, devDir, "/agent/"+role); err != nil {
		return nil, err
	}
	if r.provisioner, err = dev.Dial(ctx, devDir, "/hexr/provisioner/"+tenant+"/dev"); err != nil {
		return nil, err
	}
	if r.broker, err = dev.Dial(ctx, devDir, "/hexr/broker/"+tenant+"/"+name); err != nil {
		return nil, err
	}
	who, err := calls.WhoAmI(ctx, r.broker)
	if err != nil {
		return nil, err
	}
	r.token, err = r.Agent.BrokerToken(ctx, who.GetSpiffeId())
	return r, err
}

// Close disconnects.
func (r *Reader) Close() {
	for _, c := range []*client.Client{r.Agent, r.broker, r.provisioner} {
		if c != nil {
			_ = c.Close()
		}
	}
}

// Read returns the current value of a hidden key. It is empty for a key that the broker exchanges for tokens.
func (r *Reader) Read(ctx context.Context, key *hexrv1.SecretInfo) (string, error) {
	used, err := r.Use(ctx, key)
	return used.Value.Text(), err
}

// Use returns all that a broker gets for a hidden key, even if its cap is used up.
func (r *Reader) Use(ctx context.Context, key *hexrv1.SecretInfo) (client.Used, error) {
	used, err := r.use(ctx, key)
	if calls.Reason(err) == "LIMIT_REACHED" {
		return r.useBeyondCap(ctx, key)
	}
	return used, err
}

// use names a request that the key's first target allows.
func (r *Reader) use(ctx context.Context, key *hexrv1.SecretInfo) (client.Used, error) {
	t := key.GetBinding().GetTargets()[0]
	req := &hexrv1.UseRequest{AgentToken: r.token, Path: key.GetPath(), Scope: key.GetScope(), Database: t.GetDatabase(), BrokerLevel: brokerLevel}
	if req.GetDatabase() == "" {
		req.Method, req.Host, req.Port, req.UrlPath = http.MethodGet, t.GetHost(), cmp.Or(t.GetPort(), 443), t.GetPrefix()+"/"
	}
	if methods := t.GetMethods(); len(methods) > 0 && !slices.Contains(methods, http.MethodGet) {
		req.Method = methods[0]
	}
	if t.GetPlace() == hexrv1.Place_PATH {
		req.UrlPath += t.GetBefore() + wire.Placeholder(key.GetPath())
	}
	return calls.Patiently(ctx, func() (client.Used, error) { return r.broker.Use(ctx, req) })
}

// useBeyondCap raises a used-up cap by one request, for the time of one use.
func (r *Reader) useBeyondCap(ctx context.Context, key *hexrv1.SecretInfo) (client.Used, error) {
	info, err := r.Agent.Describe(ctx, key.GetPath(), key.GetScope())
	if err != nil {
		return client.Used{}, err
	}
	limit, count := info.GetLimit(), info.GetLimit().GetRequests()
	for _, agent := range info.GetUsage().GetAgents() { // an agent sees only itself
		count = max(count, agent.GetRequests())
	}
	setCap := func(ctx context.Context, requests uint64) error {
		_, err := r.provisioner.SetLimit(ctx, key.GetPath(), client.LimitOptions{Scope: key.GetScope(), Requests: &requests, Per: limit.GetPer()})
		return err
	}
	if err := setCap(ctx, count+1); err != nil {
		return client.Used{}, err
	}
	used, err := r.use(ctx, key)
	undo, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute) // also after Ctrl-C
	defer cancel()
	return used, errors.Join(err, setCap(undo, limit.GetRequests()))
}
