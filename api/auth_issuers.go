package api

import (
	"context"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/api/internal/oidc"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// confirmInterval is how often unchanged keys go through the log.
const confirmInterval = time.Hour

// AddOIDCIssuer is for the admin socket. An issuer with static keys gets those in jwks. record puts an access through the log in
// the node's own name, and waits until the node has applied it.
func (s *Server) AddOIDCIssuer(ctx context.Context, op *fsmpb.OIDCAdd, jwks []byte, record func(context.Context, *fsmpb.Access) error) error {
	if op.GetIssuer().GetStaticKeys() {
		keys, err := oidc.ParseKeys(jwks)
		if err != nil {
			return err
		}
		for _, set := range op.GetIssuer().GetKeySets() {
			set.Keys = keys
		}
	}
	r, a := s.calls.replica, &fsmpb.Access{Op: &fsmpb.Access_OidcAdd{OidcAdd: op}}
	if err := r.requireLevelOf(ctx, a); err != nil {
		return err
	}
	if err := record(ctx, a); err != nil {
		return err
	}
	r.awaitMembers(ctx, r.state().Index)
	return nil
}

// ListOIDCIssuers is answered without the log, because keysync asks every minute.
func (s *authService) ListOIDCIssuers(context.Context, *hexrv1.ListOIDCIssuersRequest) (*hexrv1.ListOIDCIssuersResponse, error) {
	if ready, _ := s.replica.Healthy(); !ready {
		return nil, refusal.NoLeader
	}
	resp := &hexrv1.ListOIDCIssuersResponse{}
	for _, i := range s.replica.state().Signers.GetIssuers() {
		issuer := &hexrv1.OIDCIssuer{Name: i.GetName(), Kind: i.GetKind(), Audience: i.GetAudience(), OwnerId: i.GetOwnerId(), StaticKeys: i.GetStaticKeys()}
		issuer.EmailDomains, issuer.TrustUnverifiedEmail = i.GetSignIn().GetEmailDomains(), i.GetSignIn().GetTrustUnverifiedEmail()
		for _, set := range i.GetKeySets() {
			shown := &hexrv1.OIDCKeySet{Url: set.GetUrl()}
			for _, key := range set.GetKeys() {
				shown.Thumbprints, shown.ConfirmedAt = append(shown.Thumbprints, key.GetThumbprint()), timestamp(set.GetConfirmedAt())
			}
			issuer.KeySets = append(issuer.KeySets, shown)
		}
		resp.Issuers = append(resp.Issuers, issuer)
	}
	return resp, nil
}

// RemoveOIDCIssuer leaves the identity rules for the issuer's IDs in place.
func (s *authService) RemoveOIDCIssuer(ctx context.Context, req *hexrv1.RemoveOIDCIssuerRequest) (*hexrv1.RemoveOIDCIssuerResponse, error) {
	_, err := s.replica.decideForAll(ctx, &fsmpb.Access{Op: &fsmpb.Access_OidcRemove{OidcRemove: &fsmpb.OIDCRemove{Name: req.GetName()}}})
	return &hexrv1.RemoveOIDCIssuerResponse{}, err
}

// SetOIDCKeys proposes the keys, unless the state has the same ones with a recent confirmation.
func (s *authService) SetOIDCKeys(ctx context.Context, req *hexrv1.SetOIDCKeysRequest) (*hexrv1.SetOIDCKeysResponse, error) {
	keys, err := oidc.ParseKeys(req.GetJwks())
	if err != nil {
		return nil, invalid(err.Error())
	}
	known := s.replica.state().Signers.Issuer(req.GetName()).KeySet(req.GetUrl())
	same := slices.EqualFunc(keys, known.GetKeys(), func(a, b *fsmpb.OIDCKey) bool { return proto.Equal(a, b) })
	if ready, _ := s.replica.Healthy(); ready && same && sinceConfirmed(known) < confirmInterval {
		return &hexrv1.SetOIDCKeysResponse{}, s.replica.checkCaller(callOf(ctx))
	}
	op := &fsmpb.OIDCSetKeys{Name: req.GetName(), KeySet: &fsmpb.OIDCKeySet{Url: req.GetUrl(), Keys: keys}}
	_, err = s.replica.decideForAll(ctx, &fsmpb.Access{Op: &fsmpb.Access_OidcSetKeys{OidcSetKeys: op}})
	return &hexrv1.SetOIDCKeysResponse{Changed: !same}, err
}

func sinceConfirmed(set *fsmpb.OIDCKeySet) time.Duration {
	return time.Since(time.Unix(0, set.GetConfirmedAt()))
}

func oidcKeysAge(r *replica) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Namespace: "hexrd", Name: "oidc_keys_age_seconds", Help: "Time since keysync confirmed the stalest keys of an OIDC issuer; 0 if no issuer needs keysync.",
	}, func() (oldest float64) {
		for _, issuer := range r.state().Signers.GetIssuers() {
			for _, set := range issuer.GetKeySets() {
				if !issuer.GetStaticKeys() {
					oldest = max(oldest, sinceConfirmed(set).Seconds())
				}
			}
		}
		return oldest
	})
}
