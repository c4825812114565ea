package fsm

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

const (
	tokenIDSize = 8
	maxTokens   = 1000
)

func (x *access) tokenCreate(op *fsmpb.TokenCreate) *fsmpb.Result {
	id := op.GetHash()[:tokenIDSize]
	x.detail = hex.EncodeToString(id) + " " + op.GetNodeId()
	if op.GetReplace() {
		x.detail += " replace"
	}
	tokens := x.st.Tokens.GetTokens()
	i, found := findToken(tokens, id)
	if found {
		return conflict()
	}
	if len(tokens) >= maxTokens {
		return because(overQuota(), fsmpb.Reason_REASON_LIST_FULL)
	}
	t := &fsmpb.Token{
		Id: id, Hash: op.GetHash(), NodeId: op.GetNodeId(), CreatedAt: x.st.Time, ExpiresAt: x.st.Time + op.GetTtl(),
		Replace: op.GetReplace(),
	}
	x.st.setTokens(slices.Insert(slices.Clone(tokens), i, t))
	x.expire(t.GetExpiresAt(), &fsmpb.Expiry{Kind: fsmpb.Expiry_KIND_TOKEN, Key: id})
	return tokenSet(t)
}

func findToken(tokens []*fsmpb.Token, id []byte) (int, bool) {
	return slices.BinarySearchFunc(tokens, id, func(t *fsmpb.Token, id []byte) int { return bytes.Compare(t.GetId(), id) })
}

// tokenSet shows tokens without what would let someone use them.
func tokenSet(tokens ...*fsmpb.Token) *fsmpb.Result {
	set := &fsmpb.TokenSet{}
	for _, t := range tokens {
		set.Tokens = append(set.Tokens, &fsmpb.Token{
			Id: t.GetId(), NodeId: t.GetNodeId(), CreatedAt: t.GetCreatedAt(), ExpiresAt: t.GetExpiresAt(), Used: t.GetUsed(), Replace: t.GetReplace(),
		})
	}
	return fsmpb.Granted(&fsmpb.Result_TokenSet{TokenSet: set})
}

func (x *access) tokenList() *fsmpb.Result { return tokenSet(x.st.Tokens.GetTokens()...) }

func (x *access) tokenRevoke(op *fsmpb.TokenRevoke) *fsmpb.Result {
	x.detail = hex.EncodeToString(op.GetId())
	if !x.dropToken(op.GetId()) {
		return because(notFound(), fsmpb.Reason_REASON_NO_TOKEN)
	}
	return granted()
}

func (x *access) dropToken(id []byte) bool {
	tokens := x.st.Tokens.GetTokens()
	i, found := findToken(tokens, id)
	if found {
		x.st.setTokens(slices.Delete(slices.Clone(tokens), i, i+1))
	}
	return found
}

// validToken finds the token that names this node; nil where there is none that has not ended and
// was not used.
func (x *access) validToken(hash []byte, nodeID string) *fsmpb.Token {
	if len(hash) != digestSize {
		return nil
	}
	tokens := x.st.Tokens.GetTokens()
	i, found := findToken(tokens, hash[:tokenIDSize])
	if !found {
		return nil
	}
	t := tokens[i]
	if !bytes.Equal(t.GetHash(), hash) || t.GetNodeId() != nodeID || t.GetUsed() || t.GetExpiresAt() <= x.st.Time {
		return nil
	}
	return t
}

func (x *access) useToken(t *fsmpb.Token) {
	used := proto.Clone(t).(*fsmpb.Token)
	used.Used = true
	tokens := slices.Clone(x.st.Tokens.GetTokens())
	i, _ := findToken(tokens, t.GetId())
	tokens[i] = used
	x.st.setTokens(tokens)
}

func validateTokenCreate(a *fsmpb.Access, _ string) error {
	t := a.GetTokenCreate()
	return cmp.Or(
		validNodeID(t.GetNodeId()),
		require(t.GetTtl() > 0 && t.GetTtl() <= 24*hour, "ttl: more than 0, at most 24h"),
		require(len(t.GetHash()) == digestSize, "hash of the token"))
}

func validateTokenRevoke(a *fsmpb.Access, _ string) error {
	return require(len(a.GetTokenRevoke().GetId()) == tokenIDSize, "token id")
}
