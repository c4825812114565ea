package client

import (
	"context"

	"google.golang.org/grpc"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// Used is the value of a brokered secret, for one request of an agent.
type Used struct {
	Value   Value
	Version uint64
	Target  *hexrv1.Target // what allowed the request: it says where in it the value goes
	// Role is set for a cloud role: the value is a token, and what its service gives for it goes into the request.
	Role *hexrv1.CloudRole
}

// Use asks, as a broker, for a value to put into one request of the agent that the token names. If the
// agent may not send the secret there, the error is an ErrDenied with the reason UNBOUND.
func (c *Client) Use(ctx context.Context, req *hexrv1.UseRequest) (Used, error) {
	resp, err := c.vault().Use(ctx, req)
	if err != nil {
		return Used{}, err
	}
	return Used{Value: NewValue(resp.GetValue()), Version: resp.GetVersion(), Target: resp.GetTarget(), Role: resp.GetRole()}, nil
}

// CheckUse asks, as a broker, whether running requests of the agent that the token names may go on.
func (c *Client) CheckUse(ctx context.Context, agentToken string) error {
	_, err := c.vault().CheckUse(ctx, &hexrv1.CheckUseRequest{AgentToken: agentToken})
	return err
}

// BrokerToken asks the cluster for this agent's JWT-SVID for a broker of its tenant, given by its SPIFFE ID. It is for
// agents that have no Workload API. Each call has an audit row, so reuse the token.
func (c *Client) BrokerToken(ctx context.Context, broker string) (string, error) {
	resp, err := call(ctx, c, func(ctx context.Context, n grpc.ClientConnInterface) (*hexrv1.BrokerTokenResponse, error) {
		// The token expires with the connection's SVID, and an open connection may predate a renewal.
		fresh, err := c.openNode(n.(*node).addr)
		if err != nil {
			return nil, err
		}
		defer func() { _ = fresh.Close() }()
		return hexrv1.NewAuthClient(fresh).BrokerToken(ctx, &hexrv1.BrokerTokenRequest{Audience: broker})
	})
	return resp.GetToken(), err
}
