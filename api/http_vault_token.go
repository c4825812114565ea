package api

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/hexrdev/hexrd/api/internal/oidc"
	"github.com/hexrdev/hexrd/api/internal/vaultapi"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/loginkey"
)

const (
	// vaultAudience is not a SPIFFE ID, so it is never the audience of a broker's token.
	vaultAudience = "hexrd-vault-api"
	// kindVaultToken is the Peer.Kind of a caller with a Vault token.
	kindVaultToken = "vault"
	// maxIDToken is the limit of LoginRequest.token.
	maxIDToken = 16 << 10
)

var (
	errNoVaultToken = errUnauthenticated.With("missing client token: log in with a client certificate, or with an OIDC ID token as jwt")
	errTwoHolders   = errTwoIdentities.With("the client certificate is invalid or has another SPIFFE ID than the token: present only one of them")
)

// authenticate returns the token's holder, or else the peer of the connection. Only a login may have neither.
func (x *vaultExchange) authenticate(r *http.Request) (Peer, error) {
	peer, token := peerOf(r.Context()), vaultapi.TokenOf(r)
	switch {
	case vaultapi.IsLogin(r), token == "" && peer.ID != "":
		return peer, nil
	case token == "":
		return Peer{}, x.noIdentity(peer)
	}
	svid, err := x.verify(r.Context(), token)
	switch {
	case err != nil:
		return Peer{}, err
	case peer.Presented && svid.ID != peer.ID:
		return Peer{}, errTwoHolders
	}
	holder := holderOf(svid, token)
	holder.Kind, holder.Addr, holder.Close, holder.Written, holder.AddCalls = kindVaultToken, peer.Addr, peer.Close, peer.Written, peer.AddCalls
	return holder, nil
}

func (x *vaultExchange) noIdentity(peer Peer) error {
	if peer.Presented {
		return x.t.calls.replica.noIdentity(peer)
	}
	return errNoVaultToken
}

// verify checks a token's signature once, and its expiry and signers at every call.
func (x *vaultExchange) verify(ctx context.Context, token string) (loginkey.SVID, error) {
	tokens := x.t.services.vault.tokens
	if svid, ok := tokens.own.Known(x.State(), vaultAudience, token); ok {
		return svid, nil
	}
	svid, err := tokens.own.Verify(x.State(), vaultAudience, token)
	if errors.Is(err, loginkey.ErrTooNew) {
		if err := tokens.catchUp(ctx); err != nil {
			return svid, err
		}
		svid, err = tokens.own.Verify(x.State(), vaultAudience, token)
	}
	if err != nil {
		return svid, vaultapi.ErrToken
	}
	return svid, nil
}

func (x *vaultExchange) Login(ctx context.Context, idToken string) (token vaultapi.Token, err error) {
	if idToken = strings.TrimSpace(idToken); idToken == "" || len(idToken) > maxIDToken {
		return token, invalid("jwt: send an OIDC ID token of at most 16 KiB")
	}
	auth := x.t.services.auth
	_, err = x.invoke(ctx, vaultLoginMethod, &emptypb.Empty{}, func(ctx context.Context, _ proto.Message) (proto.Message, error) {
		c, login, err := auth.authenticate(ctx, idToken, fsm.ClassProvisioner.String()) // a person's only class on these routes
		if err != nil {
			return nil, err
		}
		defer c.permit.Release()
		login.LoginKey, login.VaultToken = auth.key.Public, true
		token, err = auth.signVaultToken(context.WithValue(ctx, callKey{}, c), &fsmpb.Access{Op: &fsmpb.Access_Login{Login: login}})
		if errors.Is(err, errExpired) {
			return nil, oidc.ErrExpired
		}
		return nil, err
	})
	return token, err
}

func (x *vaultExchange) CreateToken(ctx context.Context, ttl time.Duration) (token vaultapi.Token, err error) {
	if x.peer.ID == "" {
		return token, x.t.calls.replica.refuseIdentity(x.noIdentity(x.peer))
	}
	auth := x.t.services.auth
	op := &fsmpb.VaultToken{LoginKey: auth.key.Public, Ttl: int64(ttl)}
	_, err = x.invoke(ctx, vaultTokenMethod, &emptypb.Empty{}, func(ctx context.Context, _ proto.Message) (_ proto.Message, err error) {
		token, err = auth.signVaultToken(ctx, &fsmpb.Access{Op: &fsmpb.Access_VaultToken{VaultToken: op}})
		return nil, err
	})
	return token, err
}

// signVaultToken signs the token that the log grants.
func (s *authService) signVaultToken(ctx context.Context, a *fsmpb.Access) (vaultapi.Token, error) {
	svid, err := s.grant(ctx, a)
	if err != nil {
		return vaultapi.Token{}, err
	}
	text, err := s.key.Token(svid, vaultAudience)
	return vaultapi.Token{Text: text, Class: callOf(ctx).caller.Class, Expires: svid.Expires}, err
}
