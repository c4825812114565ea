package api

import (
	"net/http"
	"strings"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// Tokens verifies JWT-SVIDs. It is safe for concurrent use.
type Tokens interface {
	// Verify returns whom the token names, or an error if it isn't valid.
	Verify(token string) (Peer, error)
	// VerifyFor is Verify for tokens that are for a broker alone, by its SPIFFE ID.
	VerifyFor(audience, token string) (Peer, error)
}

var (
	errTokensOff = refusal.New(codes.Unauthenticated, "JWT_SVID_OFF",
		"JWT-SVIDs are disabled in this cluster: present an X.509-SVID, or ask an operator to run `hexrd settings set jwt_svid true`")
	errBadToken = refusal.New(codes.Unauthenticated, "BAD_TOKEN",
		"not a valid JWT-SVID: fetch one whose only audience is hexr-vault and that expires within an hour. Nodes that run with --bundle also need --jwt-bundle")
	errTokenClass = refusal.New(codes.Unauthenticated, "JWT_SVID_NOT_FOR_THIS_CLASS",
		"only agents may use JWT-SVIDs: present an X.509-SVID")
	errTwoIdentities = refusal.New(codes.Unauthenticated, "TWO_IDENTITIES",
		"the JWT-SVID and the client certificate have different SPIFFE IDs: present only one of them")
)

// authenticate returns who made an HTTP request: the peer of the connection, or whom a JWT-SVID names,
// if the cluster accepts those. It removes the token from the request, so that nothing else sees it.
func (t *httpTransport) authenticate(r *http.Request) (Peer, error) {
	given := r.Header.Values("Authorization")
	r.Header.Del("Authorization")
	peer := peerOf(r.Context())
	accepted := t.acceptsTokens()
	switch {
	case r.URL.EscapedPath() == loginPath:
		return peer, nil
	case peer.ID != "" && (len(given) == 0 || !accepted):
		return peer, nil
	case len(given) == 0:
		return Peer{}, t.calls.replica.noIdentity(peer)
	case !accepted:
		return Peer{}, errTokensOff
	}
	holder, err := t.tokenHolder(given)
	switch {
	case err != nil:
		return Peer{}, err
	case peer.Presented && holder.ID != peer.ID:
		return Peer{}, errTwoIdentities
	case peer.ID != "":
		return peer, nil
	}
	holder.Addr, holder.Close, holder.Written, holder.AddCalls = peer.Addr, peer.Close, peer.Written, peer.AddCalls
	return holder, nil
}

func (t *httpTransport) acceptsTokens() bool {
	return t.tokens != nil && t.calls.replica.settings().GetJwtSvid()
}

// tokenHolder returns the agent that a JWT-SVID names.
func (t *httpTransport) tokenHolder(given []string) (Peer, error) {
	scheme, token, ok := strings.Cut(given[0], " ")
	if len(given) != 1 || !ok || !strings.EqualFold(scheme, "Bearer") {
		return Peer{}, errBadToken
	}
	holder, err := t.tokens.Verify(token)
	if err != nil {
		return Peer{}, errBadToken
	}
	caller, err := t.calls.replica.identify(t.calls.limits, holder.ID)
	switch {
	case err != nil:
		return Peer{}, err
	case caller.Class != fsm.ClassAgent:
		return Peer{}, errTokenClass
	}
	holder.Admitted = func() bool {
		_, err := t.tokens.Verify(token)
		return err == nil && t.acceptsTokens()
	}
	return holder, nil
}
