package api

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/timestamppb"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/api/internal/oidc"
	"github.com/hexrdev/hexrd/api/ratelimit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/loginkey"
	"github.com/hexrdev/hexrd/internal/refusal"
	"github.com/hexrdev/hexrd/internal/sleep"
)

const (
	// refusedLoginPause delays a refusal. A connection carries one login at a time, so this bounds its bad tokens.
	refusedLoginPause = 500 * time.Millisecond
	// refusedLoginLinger keeps the connection open for a client that retries: its next handshake costs far more than a bad token.
	refusedLoginLinger = 5 * time.Second
	// Clients retry a refusal that is not final, such as that of an unknown key, 20 times within 15 s. They wait for key sync only
	// if the last try is answered, too. So the pauses must fit into that time, and the connection must outlast it.
	retriedLoginPause, retriedLoginLinger = 200 * time.Millisecond, 15 * time.Second
	// accessesPerSVID is what the signatures cost a caller's rate.
	accessesPerSVID = 4
	// closeDelay lets an answer leave before its gRPC connection closes.
	closeDelay = time.Second
)

var (
	errLoginEnded = refusal.New(codes.Unauthenticated, "LOGIN_ENDED",
		"this login's SVID has expired or was revoked, for example because its node was removed: log in again")
	errIssuerRemoved = refusal.New(codes.PermissionDenied, "ISSUER_REMOVED", "an operator removed the OIDC issuer that this identity logged in with")
	errLoginTooNew   = refusal.NoLeader.With("this node has not applied the login yet: reconnect, or try another node")
	// The retry gets the exact reason, once its node has applied the change.
	errSignerChanged = errIdentityChanged.With("the OIDC issuer or the node behind this credential has changed; retry the request")
)

// authService signs SVIDs with this node's login key, and manages the OIDC issuers.
type authService struct {
	hexrv1.UnsafeAuthServer
	replica   *replica
	limits    *ratelimit.Limiter
	key       loginkey.Key
	verifying chan struct{} // holds a token while an ID token is verified, so that strangers get at most one processor
}

// Login verifies an ID token, puts the login through the log in the name of the derived ID, and signs what the log grants.
func (s *authService) Login(ctx context.Context, req *hexrv1.LoginRequest) (*hexrv1.LoginResponse, error) {
	c, login, err := s.authenticate(ctx, strings.TrimSpace(req.GetToken()), req.GetClass())
	if err != nil {
		return nil, err
	}
	defer c.permit.Release()
	csr, err := x509.ParseCertificateRequest(req.GetCsr())
	if err != nil || !loginkey.Acceptable(csr.PublicKey) || csr.CheckSignature() != nil {
		return nil, invalid("csr: send a signed PKCS #10 request in DER, for a P-256, P-384 or RSA key of 2048 to 4096 bits")
	}
	login.LoginKey = s.key.Public
	svid, err := s.grant(context.WithValue(ctx, callKey{}, c), &fsmpb.Access{Op: &fsmpb.Access_Login{Login: login}})
	switch {
	case errors.Is(err, errExpired):
		return nil, oidc.ErrExpired
	case err != nil:
		return nil, err
	}
	certificate, err := s.key.Certificate(svid, csr.PublicKey)
	return &hexrv1.LoginResponse{
		Certificate: certificate, SpiffeId: svid.ID, ExpiresAt: timestamppb.New(svid.Expires), Nodes: s.replica.addresses(),
		Classes: classesOf(svid.ID, s.replica.state()),
	}, err
}

// authenticate is admitHolder, but it slows down a caller without an identity at every refusal, and later disconnects it.
func (s *authService) authenticate(ctx context.Context, raw, class string) (*call, *fsmpb.Login, error) {
	sender := callOf(ctx)
	c, login, err := s.admitHolder(ctx, *sender, raw, class)
	if err != nil && sender.peer.ID == "" {
		pause, linger := refusedLoginPause, refusedLoginLinger
		if !refusalOf(err).Final() {
			pause, linger = retriedLoginPause, retriedLoginLinger
		}
		sleep.For(ctx, pause)
		closeAfter(linger, sender.peer)
	}
	return c, login, err
}

// admitHolder returns a copy of the call whose caller is the ID token's holder, within that holder's limits.
func (s *authService) admitHolder(ctx context.Context, c call, raw, class string) (*call, *fsmpb.Login, error) {
	token, err := s.verify(ctx, raw)
	if err != nil {
		return nil, nil, s.replica.refuseIdentity(err)
	}
	token.ID = token.As(s.replica.state(), class)
	if c.caller, err = s.replica.identify(s.limits, token.ID); err != nil {
		return nil, nil, err
	}
	digest := sha256.Sum256([]byte(raw))
	c.peer = Peer{ID: token.ID, IssuedAt: time.Unix(0, token.Login.GetNotBefore()), NotAfter: token.Expires, Addr: c.peer.Addr, TokenDigest: digest[:]}
	c.permit, _, err = s.replica.admit(s.limits, c.peer, nil)
	return &c, token.Login, err
}

func (s *authService) verify(ctx context.Context, raw string) (oidc.Token, error) {
	select {
	case s.verifying <- struct{}{}:
		defer func() { <-s.verifying }()
		return oidc.Verify(s.replica.state(), raw, time.Now())
	case <-ctx.Done():
		return oidc.Token{}, ctx.Err()
	}
}

// grant returns the SVID that the log lets this node sign for the caller. If the grant has introduced the login key, it waits
// until this node would accept that SVID itself.
func (s *authService) grant(ctx context.Context, a *fsmpb.Access) (loginkey.SVID, error) {
	c := callOf(ctx)
	r, index, err := s.replica.decide(ctx, a)
	grant := r.GetSvidGrant()
	if err == nil && !s.replica.state().Signers.Has(grant.GetSigners()) {
		err = s.replica.awaitApplied(ctx, index)
	}
	if err != nil {
		return loginkey.SVID{}, err
	}
	c.permit.Charge(accessesPerSVID)
	expires := time.Unix(0, grant.GetExpires()).Truncate(time.Second)
	return loginkey.SVID{ID: c.caller.ID, IssuedAt: c.peer.IssuedAt, Expires: expires, Signers: grant.GetSigners()}, s.replica.checkCaller(c)
}

// noIdentity tells a peer why it has no identity. A login's certificate may have become valid since the handshake.
func (r *replica) noIdentity(p Peer) error {
	if p.Rejected == nil {
		return errUnauthenticated
	}
	st := r.state()
	switch _, err := loginkey.VerifyCertificate(st, p.Rejected); {
	case errors.Is(err, loginkey.ErrOtherSigner):
		return errUnauthenticated
	case !errors.Is(err, loginkey.ErrInvalid):
		return errLoginTooNew
	case st.OIDCIssuerOf(p.Rejected.URIs[0].String()) == nil:
		return errIssuerRemoved
	}
	return errLoginEnded
}

func closeAfter(delay time.Duration, p Peer) {
	if p.Close != nil {
		time.AfterFunc(delay, p.Close)
	}
}
