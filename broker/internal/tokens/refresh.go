package tokens

import (
	"context"
	"crypto/sha256"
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
	commitBudget                      = 24 * time.Hour
	firstCommitPause, lastCommitPause = 250 * time.Millisecond, 4 * time.Second
	// A provider also rejects valid refresh tokens, such as for a wrong source address. The pause before the next attempt
	// starts at one lease, and doubles this often.
	maxDoublings = 6
)

// Cluster lets one broker at a time refresh a grant. *client.Client implements it.
type Cluster interface {
	RenewBegin(ctx context.Context, agentToken, path, scope string, version uint64) (generation uint64, err error)
	RenewCommit(ctx context.Context, path, scope string, generation uint64, grant client.Value) (version uint64, err error)
}

// ErrUseAgain means that the secret has changed, or that the broker did not get the lease. The caller should repeat the use.
var ErrUseAgain = errors.New("use the secret again")

var errLeased = unavailable("another broker is refreshing the access token, or failed to within the last minute and reported why to its agents: retry in a minute")

// errRejected marks a refusal of the refresh token, which says nothing about the access token.
var errRejected = errors.New("refresh token rejected")

func rejected(path string, g credential.Grant) outcome {
	cause := "the provider says that the OAuth grant has expired or was revoked. Brokers try again after " + g.RetryAt.UTC().Format(time.RFC3339) + ". If this persists"
	return outcome{err: fmt.Errorf("%w: %w", errRejected, reconnect(path, cause)), retry: g.RetryAt}
}

// sharedToken returns the access token that is stored in a grant, and renews it at half-life. The cache cannot hide another
// broker's renewal, because that changes the version and so the key.
func (s Source) sharedToken(ctx context.Context, req *hexrv1.UseRequest, used client.Used) (*Token, error) {
	grant, err := credential.ParseGrant(used.ExchangeSecret.Reveal())
	if err != nil {
		return nil, reconnect(req.GetPath(), err.Error()+". To fix that")
	}
	if grant.RefreshToken == credential.NoRefreshToken { // not cached, so that a provoked 401 cannot retire the only token
		if token := tokenOf(grant); token.valid() {
			return token, nil
		}
		return nil, reconnect(req.GetPath(), "the access token has expired, and the provider issued no refresh token. To get a new one")
	}
	return s.Cache.get(ctx, keyOf("", req.GetPath(), used), tokenOf(grant), func(ctx context.Context) outcome { return s.renew(ctx, req, used, grant) })
}

// renew refreshes a grant under its lease, and stores what the provider decided. The back-off is stored too, so that an agent
// gains nothing by asking another broker.
func (s Source) renew(ctx context.Context, req *hexrv1.UseRequest, used client.Used, g credential.Grant) outcome {
	path, stored := req.GetPath(), g.RefreshToken
	spent := key{scope: used.Scope, path: path, exchange: encoded(used.Exchange), secret: sha256.Sum256([]byte(stored))}
	if next, ok := s.Cache.unsaved.Get(spent); ok {
		g.RefreshToken = next.Text()
	} else if time.Now().Before(g.RetryAt) {
		return rejected(path, g)
	}
	generation, err := s.begin(ctx, req, used)
	if err != nil {
		return outcome{err: err}
	}
	expiry := time.Now().Add(lease)
	if g, err = s.refresh(ctx, used.Exchange, g); err != nil {
		return outcome{err: err, retry: expiry} // the lease stays, so the other brokers back off too
	}
	if err := s.commit(ctx, path, used.Scope, generation, g); err != nil {
		if g.RefreshToken != stored {
			s.Cache.unsaved.Add(spent, client.NewValue([]byte(g.RefreshToken)))
		}
		return outcome{err: fmt.Errorf("%w: %w", ErrUseAgain, err), retry: expiry}
	}
	s.Cache.unsaved.Remove(spent)
	if g.Revoked {
		return rejected(path, g)
	}
	return outcome{token: tokenOf(g)}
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

// refresh sends the refresh token once, and returns the grant to store.
func (s Source) refresh(ctx context.Context, e *hexrv1.Exchange, g credential.Grant) (credential.Grant, error) {
	got, err := s.post(ctx, e, g.ClientSecret, url.Values{"grant_type": {"refresh_token"}, "refresh_token": {g.RefreshToken}})
	if credential.IsDeadGrant(err) {
		g.Revoked, g.RetryAt = true, time.Now().Add(lease<<min(g.Rejections, maxDoublings))
		g.Rejections++
		return g, nil
	}
	if err != nil {
		return g, s.explainOAuth(ctx, err, "replace the client secret with `hexrd put PATH --client-secret-file FILE`, or the whole grant with `hexrd connect`")
	}
	return credential.Grant{
		ClientSecret: g.ClientSecret,
		RefreshToken: got.RefreshToken, // the one that was sent, if the response has none
		// An oversized access token is refused later. It must not make the commit fail.
		AccessToken: got.AccessToken[:min(len(got.AccessToken), maxToken+1)],
		IssuedAt:    time.Now(), ExpiresAt: got.Expiry,
	}, nil
}

// commit retries for as long as the cluster might still accept the grant. That includes refusals of the broker itself, since
// an operator can lift a block or restore an identity rule.
func (s Source) commit(ctx context.Context, path, scope string, generation uint64, g credential.Grant) error {
	secret, err := g.Encode()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commitBudget)
	defer cancel()
	for pause := firstCommitPause; ; pause = min(2*pause, lastCommitPause) {
		_, err := s.Cluster.RenewCommit(ctx, path, scope, generation, client.NewValue(secret))
		final := errors.Is(err, client.ErrConflict) || errors.Is(err, client.ErrNotFound) || errors.Is(err, client.ErrInvalid)
		if err == nil || final || !sleep.For(ctx, pause) {
			return err
		}
	}
}
