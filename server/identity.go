package server

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"sync/atomic"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/api"
	"github.com/hexrdev/hexrd/cluster"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/identity"
	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/loginkey"
	"github.com/hexrdev/hexrd/store"
)

// nodeIdentity is who this node is and whom it trusts, by its SVID. It is what the network
// between nodes needs of package identity (cluster.TLS).
type nodeIdentity struct {
	source identity.Source
	td     spiffeid.TrustDomain
	nodeID string
	certs  certWatch
	store  atomic.Pointer[store.Store] // has the identity rules; nil: not open yet
}

// trusts reports whether callers of a trust domain are accepted: of this node's own, and of
// those that an identity rule names.
func (i *nodeIdentity) trusts(td spiffeid.TrustDomain) bool {
	store := i.store.Load()
	return td == i.td || store != nil && store.State().Trusts(td.Name())
}

// Refused reports whether a caller may be connected no longer: an operator has blocked it, no identity rule is for it any more,
// or its credential is revoked.
func (i *nodeIdentity) Refused(p cluster.Peer) bool {
	store := i.store.Load()
	if store == nil || p.ID == "" || store.State().TrustDomain == "" {
		return false
	}
	st := store.State()
	caller, err := st.Caller(p.ID)
	return err != nil || st.Blocks(caller) || st.Revoked(caller, p.IssuedAt) || !st.Signers.Has(p.Signers)
}

// tenantOf implements cluster.Config.TenantOf. Callers that this node can't identify yet share a tenant.
func (i *nodeIdentity) tenantOf(id string) string {
	caller, err := fsm.ParseCaller(id, i.td.Name())
	if store := i.store.Load(); store != nil && store.State().TrustDomain != "" {
		caller, err = store.State().Caller(id)
	}
	if err != nil {
		return "?"
	}
	return caller.Tenant
}

func openIdentity(ctx context.Context, c identity.Config, log *slog.Logger) (*nodeIdentity, error) {
	c.Logger = log
	source, err := identity.Open(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("open identity: %w", err)
	}
	i := &nodeIdentity{source: source}
	svid, err := source.GetX509SVID()
	if err != nil {
		return i, fmt.Errorf("open identity: %w", err)
	}
	i.td = svid.ID.TrustDomain()
	if i.nodeID = i.nodeOf(svid.ID); i.nodeID == "" {
		return i, fmt.Errorf("this process's SVID is not a node identity: register it as spiffe://%s/hexr/node/NODE-ID (up to 63 characters of a-z, 0-9 and -). "+
			"If the node's config file names the right certificate, omit --cert (%w)", i.td.Name(), identity.ErrNotNode)
	}
	if err := identity.CheckOwn(source); err != nil {
		return i, fmt.Errorf("open identity: %w", err)
	}
	if err := certpem.CheckUsage(svid.Certificates[0], x509.ExtKeyUsageServerAuth); err != nil {
		log.Warn("other nodes and most clients will refuse this node's certificate", "error", err)
	}
	return i, nil
}

// nodeOf is the node ID in a SPIFFE ID; empty: it is of no node of this trust domain.
func (i *nodeIdentity) nodeOf(id spiffeid.ID) string {
	if caller, _ := fsm.ParseCaller(id.String(), i.td.Name()); caller.Class == fsm.ClassNode {
		return caller.Name
	}
	return ""
}

func (i *nodeIdentity) Server(alpn []string, requireCert bool) *tls.Config {
	return identity.ServerTLS(i.source, i.trusts, identity.ServerOptions{ALPN: alpn, Require: requireCert})
}

func (i *nodeIdentity) Client(nodeID string, alpn ...string) *tls.Config {
	return identity.ClientTLS(i.source, identity.AuthorizeNode(i.td, nodeID), alpn...)
}

func (i *nodeIdentity) Authenticate(state tls.ConnectionState) (cluster.Peer, error) {
	if store := i.store.Load(); store != nil && len(state.PeerCertificates) > 0 {
		if svid, err := loginkey.VerifyCertificate(store.State(), state.PeerCertificates[0]); err == nil {
			return cluster.Peer{ID: svid.ID, IssuedAt: svid.IssuedAt, NotAfter: svid.Expires, Kind: identity.KindX509, Signers: svid.Signers}, nil
		}
	}
	peer, err := identity.Authenticate(state, i.source, i.trusts)
	if err != nil {
		return cluster.Peer{}, err
	}
	i.noteCertificate(peer.ID.String(), state.PeerCertificates[0].NotBefore, peer.NotAfter)
	return cluster.Peer{ID: peer.ID.String(), Node: i.nodeOf(peer.ID), IssuedAt: peer.IssuedAt, NotAfter: peer.NotAfter, Kind: peer.Kind}, nil
}

func (i *nodeIdentity) Updated() <-chan struct{} { return i.source.Updated() }

// agentTokens verifies JWT-SVIDs for the API.
type agentTokens struct{ *identity.Tokens }

func (t agentTokens) Verify(token string) (api.Peer, error) {
	return t.VerifyFor(identity.Audience, token)
}

func (t agentTokens) VerifyFor(audience, token string) (api.Peer, error) {
	p, err := t.Tokens.VerifyFor(audience, token)
	if err != nil {
		return api.Peer{}, err
	}
	return api.Peer{ID: p.ID.String(), Kind: p.Kind, IssuedAt: p.IssuedAt, NotAfter: p.NotAfter, TokenDigest: p.Digest[:]}, nil
}
