package tokens

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/credential"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	lease = time.Minute // as the cluster grants it
	// beginTimeout and fetchTimeout together leave time to commit within the lease.
	beginTimeout = 15 * time.Second
	// commitBudget is long, because until the commit only this process has the new refresh token.
	commitBudget = 24 * time.Hour
	commitPause  = 250 * time.Millisecond
)

// Cluster lets one broker at a time refresh a grant. *client.Client implements it.
type Cluster interface {
	RenewBegin(ctx context.Context, agentToken, path, scope string, version uint64) (generation uint64, err error)
	RenewCommit(ctx context.Context, path, scope string, generation uint64, grant client.Value) (version uint64, err error)
}

// ErrUseAgain means that the secret has changed, or that the broker did not get the lease. The caller should repeat the use.
var ErrUseAgain = errors.New("use the secret again")

var errLeased = unavailable("another broker is refreshing the access token, or failed to within the last minute and reported why to its agents: retry in a minute")

const causeRevoked = "the provider says that the OAuth grant has expired or was revoked"

// sharedToken returns the access token that is stored in a grant, and renews it at half-life. The cache cannot hide another
// broker's renewal, because that changes the version and so the key.
func (s Source) sharedToken(ctx context.Context, req *hexrv1.UseRequest, used client.Used) (*Token, error) {
	grant, err := credential.ParseGrant(used.ExchangeSecret.Reveal())
	if err != nil {
		return nil, reconnect(req.GetPath(), err.Error())
	}
	if grant.Revoked {
		return nil, reconnect(req.GetPath(), causeRevoked)
	}
	return s.Cache.get(ctx, keyOf("", req.GetPath(), used), tokenOf(grant), func(ctx context.Context) outcome {
		generation, err := s.begin(ctx, req, used)
		if err != nil {
			return outcome{err: err}
		}
		expiry := time.Now().Add(lease)
		token, err := s.renew(ctx, req.GetPath(), used, generation, grant)
		if err != nil {
			return outcome{err: err, retry: expiry} // the lease stays, so the other brokers back off too
		}
		return outcome{token: token}
	})
}

func tokenOf(g credential.Grant) *Token {
	if g.AccessToken == "" {
		return nil
	}
	return NewToken(g.AccessToken, g.IssuedAt, g.ExpiresAt)
}

// begin takes the lease. Every error is an ErrUseAgain, because other agents may be waiting for this call, and a refusal may
// apply only to the agent that made it.
func (s Source) begin(ctx context.Context, req *hexrv1.UseRequest, used client.Used) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, beginTimeout)
	defer cancel()
	generation, err := s.Cluster.RenewBegin(ctx, req.GetAgentToken(), req.GetPath(), used.Scope, used.Version)
	if err == nil {
		return generation, nil
	}
	switch refusal, _ := errors.AsType[*client.Error](err); {
	case refusal != nil && refusal.Reason == "VERSION_CONFLICT": // the provider may have revoked the previous access token
	case errors.Is(err, client.ErrConflict):
		err = errLeased
	default:
		err = unavailable("the cluster did not let the broker refresh the access token: %v", err)
	}
	return 0, fmt.Errorf("%w: %w", ErrUseAgain, err)
}

// renew sends the refresh token once, and stores what the provider decided.
func (s Source) renew(ctx context.Context, path string, used client.Used, generation uint64, g credential.Grant) (*Token, error) {
	got, err := s.post(ctx, used.Exchange, g.ClientSecret, url.Values{"grant_type": {"refresh_token"}, "refresh_token": {g.RefreshToken}})
	switch {
	case revoked(err):
		g.Revoked = true
	case err != nil:
		return nil, s.explainOAuth(ctx, err)
	default:
		g.RefreshToken = got.RefreshToken // the one that was sent, if the response has none
		// An oversized access token is refused later. It must not make the commit fail.
		g.AccessToken = got.AccessToken[:min(len(got.AccessToken), maxToken+1)]
		g.IssuedAt, g.ExpiresAt = time.Now(), got.Expiry
	}
	if err := s.commit(ctx, path, used.Scope, generation, g); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrUseAgain, err)
	}
	if g.Revoked {
		return nil, reconnect(path, causeRevoked)
	}
	return tokenOf(g), nil
}

// commit retries for as long as the cluster might still accept the grant.
func (s Source) commit(ctx context.Context, path, scope string, generation uint64, g credential.Grant) error {
	secret, err := g.Encode()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commitBudget)
	defer cancel()
	for {
		_, err := s.Cluster.RenewCommit(ctx, path, scope, generation, client.NewValue(secret))
		if !temporary(err) || !sleep.For(ctx, commitPause) {
			return err
		}
	}
}

func temporary(err error) bool {
	return errors.Is(err, client.ErrUnavailable) || errors.Is(err, client.ErrThrottled) ||
		errors.Is(err, client.ErrUnauthenticated) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
}
