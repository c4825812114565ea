package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/sleep"
)

// maxAnswerPause is the longest time between two looks at a request that nobody has answered.
const maxAnswerPause = 30 * time.Second

// RequestSecret asks the provisioners of this agent's tenant for a secret that it lacks. If the agent has an open
// request for that path already, or an answered one with the same reason, it returns that one.
func (c *Client) RequestSecret(ctx context.Context, path, reason string) (*hexrv1.SecretRequest, error) {
	return c.vault().RequestSecret(ctx, &hexrv1.RequestSecretRequest{Path: path, Reason: reason})
}

// Requests returns the requests of this agent, or to a provisioner those of its tenant, the oldest first. Answered ones
// stay for a week.
func (c *Client) Requests(ctx context.Context) ([]*hexrv1.SecretRequest, error) {
	resp, err := c.vault().ListRequests(ctx, &hexrv1.ListRequestsRequest{})
	return resp.GetRequests(), err
}

// AwaitAnswer returns a request once a provisioner has approved or denied it. Each look at it is an access with an audit
// row: the pauses between them grow to 30 s. ErrNotFound: the request has ended, and nobody answered.
func (c *Client) AwaitAnswer(ctx context.Context, r *hexrv1.SecretRequest) (*hexrv1.SecretRequest, error) {
	for pause := time.Second; ; pause = min(2*pause, maxAnswerPause) {
		all, err := c.Requests(ctx)
		i := slices.IndexFunc(all, func(o *hexrv1.SecretRequest) bool { return o.GetId() == r.GetId() })
		switch {
		case err != nil && !retriable(err) && !errors.Is(err, ErrThrottled): // an answer takes hours, and a limit passes
			return nil, err
		case err == nil && i < 0:
			return nil, fmt.Errorf("%w: request %d expired without an answer", ErrNotFound, r.GetId())
		case err == nil && all[i].GetState() != hexrv1.SecretRequest_OPEN:
			return all[i], nil
		}
		if !sleep.For(ctx, pause) {
			return nil, ctx.Err()
		}
	}
}

// ApproveRequest puts a value in the scope of the agent that asked, where there is none, and so answers the request: both
// happen, or neither.
func (c *Client) ApproveRequest(ctx context.Context, r *hexrv1.SecretRequest, value []byte, o PutOptions) (*hexrv1.PutResponse, error) {
	none := uint64(0)
	o.Scope, o.Request, o.Expected = r.GetScope(), r.GetId(), &none
	return c.Put(ctx, r.GetPath(), value, o)
}

// DenyRequest refuses a request. The agent sees the reason.
func (c *Client) DenyRequest(ctx context.Context, r *hexrv1.SecretRequest, reason string) (*hexrv1.SecretRequest, error) {
	return c.vault().DenyRequest(ctx, &hexrv1.DenyRequestRequest{Path: r.GetPath(), Scope: r.GetScope(), Id: r.GetId(), Reason: reason})
}
