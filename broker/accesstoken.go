package broker

import (
	"context"
	"errors"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker/internal/tokens"
	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// tokenWait is how long a request waits for an access token. The fetch continues without it.
	tokenWait = 15 * time.Second
	// While another broker renews a token, the pause between two uses doubles from firstUsePause to lastUsePause.
	firstUsePause = 20 * time.Millisecond
	lastUsePause  = 6 * time.Second
)

var errSlowToken = wire.Unavailable("EXCHANGE", "your request was not sent, because the token endpoint or the cluster is slow to provide an access token: retry later")

// withAccessToken sets the value of a use to the access token that its secret is exchanged for. For a secret that is sent as it
// is, the token is nil. The use is repeated if the secret changes meanwhile, so its target may change too.
func (b *Broker) withAccessToken(ctx context.Context, agent spiffeid.ID, req *hexrv1.UseRequest, used client.Used) (client.Used, *tokens.Token, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, tokenWait, errSlowToken)
	defer cancel()
	for wait := firstUsePause; ; wait *= 2 {
		token, err := b.tokens.Token(ctx, agent.String(), req, used)
		if token != nil {
			used.Value = token.Value
		}
		if !errors.Is(err, tokens.ErrUseAgain) || wait > lastUsePause || !sleep.For(ctx, wait) {
			return used, token, err
		}
		if used, err = b.cfg.Vault.Use(ctx, req); err != nil {
			return used, nil, err
		}
	}
}
