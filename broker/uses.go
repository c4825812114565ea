package broker

import (
	"context"
	"net/http"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/internal/h2pool"
	"github.com/hexrdev/hexrd/broker/internal/tokens"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

// use is one secret in one request. The cluster decides, audits and counts each use by itself.
type use struct {
	client.Used
	path    string
	asked   *hexrv1.UseRequest
	running *runningUse   // set by enterAll
	access  *tokens.Token // nil unless the value is an access token
}

// uses are those of one request: one, or two. The request is sent only if the cluster has allowed all of them.
type uses []*use

// decideAll asks the cluster about one secret after the other, and stops at the first refusal. All uses have the same token, so
// they belong to one role.
func (b *Broker) decideAll(r *http.Request, from wire.Envelope, to destination, paths []string) (all uses, agent *wire.Token, err error) {
	for _, path := range paths {
		u := &use{path: path, asked: &hexrv1.UseRequest{
			AgentToken: from.Token, Scope: from.Scopes.Of(path), Path: path, Method: r.Method, Host: to.host, Port: to.port, UrlPath: to.path,
		}}
		if u.Used, agent, err = b.decide(r, u.asked); err == nil {
			err = checkStale(r, path, u.Lead)
		}
		if err != nil {
			return nil, nil, nameSecret(err, path, paths)
		}
		all = append(all, u)
	}
	return all, agent, checkPlaces(r, all) // before a secret goes to a token endpoint
}

// enterAll tracks the uses until leave is called. The context ends as soon as one of them must.
func (b *Broker) enterAll(ctx context.Context, agent *wire.Token, front string, all uses) (_ context.Context, leave func()) {
	for _, u := range all {
		ctx, u.running = b.agents.enter(ctx, agent, front, u.Receipt)
	}
	return ctx, func() {
		for _, u := range all {
			u.running.leave()
		}
	}
}

// exchangeAll gives an access token to each use that needs one. That may repeat the use, and so change its lead, target and receipt.
func (b *Broker) exchangeAll(ctx context.Context, r *http.Request, agent spiffeid.ID, all uses) (err error) {
	for _, u := range all {
		if u.Used, u.access, err = b.withAccessToken(ctx, agent, u.asked, u.Used); err == nil && u.access != nil {
			err = checkStale(r, u.path, u.Lead)
		}
		if err != nil {
			return err
		}
		u.running.receipt.Store(new(u.Receipt))
	}
	return nil
}

// rejectTokens drops the access tokens after a 401, which does not say which credential it is about.
func (all uses) rejectTokens() {
	for _, u := range all {
		if u.access != nil {
			u.access.Reject()
		}
	}
}

// poolKey lets only requests with the same secrets share a connection. Otherwise a service could answer a request with a key that
// it got earlier on that connection, and that the request's mask does not know.
func (all uses) poolKey(r *http.Request, agent spiffeid.ID, to destination) h2pool.Key {
	key := h2pool.Key{Agent: agent.String(), Service: to.service(), GRPC: wire.IsGRPC(r.Header), Keepalive: keepaliveOf(r)}
	for i, u := range all {
		key.Secrets[i] = h2pool.Secret{Scope: u.Scope, Path: u.path}
	}
	return key
}
