package fsm

import (
	"cmp"
	"crypto/sha256"

	"google.golang.org/protobuf/proto"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/seal"
)

// FirstEntry is the log's first entry: the access that initializes a
// cluster on a node, stamped with the time. It is granted when it is applied.
func FirstEntry(keys *seal.Keyring, time int64, a *fsmpb.Access) ([]byte, error) {
	b := a.GetBootstrap()
	if err := validateAccess(a, b.GetTrustDomain()); err != nil {
		return nil, err
	}
	if who, err := ParseCaller(a.GetCaller(), b.GetTrustDomain()); err != nil || !mayInitialize(who, b) {
		return nil, refuse("only an operator or the first node initializes a cluster")
	}
	accesses := splitBootstrap(a, time)
	for _, next := range accesses[1:] {
		if err := validateAccess(next, b.GetTrustDomain()); err != nil {
			return nil, err
		}
	}
	return loneEntry(keys, time, accesses...)
}

// splitBootstrap turns a bootstrap's setting and join tokens into accesses of their own, so that each gets its usual audit row.
// They share the first entry, so no node can ask to join before they apply.
func splitBootstrap(a *fsmpb.Access, time int64) []*fsmpb.Access {
	b, first := a.GetBootstrap(), proto.CloneOf(a)
	first.GetBootstrap().JoinWithoutToken, first.GetBootstrap().Tokens = false, nil
	accesses := []*fsmpb.Access{first}
	add := func() *fsmpb.Access {
		next := proto.CloneOf(accesses[len(accesses)-1])
		salt := sha256.Sum256(next.GetSalt())
		next.Salt, next.Seen, next.RequestDigest = salt[:idSize], time, nil
		accesses = append(accesses, next)
		return next
	}
	if b.GetJoinWithoutToken() {
		add().Op = &fsmpb.Access_SettingsSet{SettingsSet: &fsmpb.SettingsSet{Name: "join_without_token", Value: "true"}}
	}
	for _, token := range b.GetTokens() {
		if token.GetNodeId() != b.GetMember().GetId() {
			add().Op = &fsmpb.Access_TokenCreate{TokenCreate: token}
		}
	}
	return accesses
}

// loneEntry is an entry that no leader made: the node is alone.
func loneEntry(keys *seal.Keyring, time int64, accesses ...*fsmpb.Access) ([]byte, error) {
	id := keys.ClusterID()
	return deterministic.Marshal(&fsmpb.Entry{
		Format: fsmpb.EntryFormat, Time: time, ClusterId: id[:], Leader: accesses[0].GetNode(), Accesses: accesses,
	})
}

// begin decides the first access of all. There are no settings, blocks or members
// yet: an operator is anybody whose SPIFFE ID says so in the first node's trust domain.
func (x *access) begin() *fsmpb.Result {
	b := x.a.GetBootstrap()
	who, err := ParseCaller(x.a.GetCaller(), b.GetTrustDomain())
	if b == nil || err != nil || !mayInitialize(who, b) {
		return invalid()
	}
	x.caller = who
	return x.act()
}

// mayInitialize reports whether the caller is an operator or, from level 1, the cluster's first node.
func mayInitialize(who Caller, b *fsmpb.Bootstrap) bool {
	return who.Class == ClassOperator || b.GetLevel() >= 1 && who.Class == ClassNode && who.Name == b.GetMember().GetId()
}

// bootstrap begins a cluster: its trust domain, first member and first keys. A
// cluster begins once.
func (x *access) bootstrap(op *fsmpb.Bootstrap) *fsmpb.Result {
	m := op.GetMember()
	x.detail = m.GetId()
	if x.st.TrustDomain != "" {
		return because(conflict(), fsmpb.Reason_REASON_HAS_CLUSTER)
	}
	x.st.TrustDomain, x.st.Level = op.GetTrustDomain(), op.GetLevel()
	x.st.ScopesIndexed = x.st.Level >= 3
	x.st.setMember(&fsmpb.Member{Id: m.GetId(), Address: m.GetAddress(), AuditKey: m.GetAuditKey()})
	for _, k := range op.GetKeys() {
		x.st.addKey(&fsmpb.Key{
			Kind: k.GetKind(), Id: k.GetKeyId(), State: fsmpb.Key_STATE_ACTIVE, CreatedAt: x.st.Time, ActivatedAt: x.st.Time,
			Fingerprint: k.GetFingerprint(), Holders: []string{m.GetId()},
		})
	}
	return granted()
}

func validateBootstrap(a *fsmpb.Access, _ string) error {
	b, m := a.GetBootstrap(), a.GetBootstrap().GetMember()
	return cmp.Or(
		require(validText(b.GetTrustDomain(), maxTrustDomain), "trust domain"),
		require(len(b.GetKeys()) == 0 || validReports(b.GetKeys()) == nil, "first keys"),
		require(validMember(m.GetId(), m.GetAddress(), m.GetAuditKey()), "first member"))
}
