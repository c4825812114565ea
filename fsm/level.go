package fsm

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/protofield"
)

// A cluster's feature level says which rules all its members know. At each level, a node accepts, decides and records exactly
// what the first release with that level did, so that old and new nodes can run side by side. DESIGN.md says how to add one.
const maxLevel = 4

// MaxLevel returns the highest feature level that this version supports.
func MaxLevel() uint32 { return maxLevel }

// levels has the feature level of everything that was added to package fsmpb after level 0: fields, which include operations
// and settings, and enum values. An access that uses one of them enters the log only at that level or above.
var levels = map[protoreflect.FullName]uint32{
	// These enter the log below the level that they set, once every member supports that level.
	"hexr.fsm.v1.Access.raise_level": 0,
	"hexr.fsm.v1.RaiseLevel.level":   0,
	"hexr.fsm.v1.RaiseLevel.joins":   0,

	"hexr.fsm.v1.Meta.level":                   1,
	"hexr.fsm.v1.Bootstrap.level":              1,
	"hexr.fsm.v1.Bootstrap.join_without_token": 1,
	"hexr.fsm.v1.Bootstrap.tokens":             1,
	"hexr.fsm.v1.Head.purge_at":                1,
	"hexr.fsm.v1.RotateStage.labels":           1,
	"hexr.fsm.v1.RotateCommit.grace":           1,

	// Logins
	"hexr.fsm.v1.Access.signers":          1,
	"hexr.fsm.v1.Access.login":            1,
	"hexr.fsm.v1.Access.broker_token":     1,
	"hexr.fsm.v1.Access.oidc_add":         1,
	"hexr.fsm.v1.Access.oidc_remove":      1,
	"hexr.fsm.v1.Access.oidc_set_keys":    1,
	"hexr.fsm.v1.Result.svid_grant":       1,
	"hexr.fsm.v1.REASON_SIGNER_CHANGED":   1,
	"hexr.fsm.v1.REASON_NOT_OWN_BROKER":   1,
	"hexr.fsm.v1.REASON_NO_OIDC_ISSUER":   1,
	"hexr.fsm.v1.REASON_ISSUER_EXISTS":    1,
	"hexr.fsm.v1.REASON_ISSUER_OVERLAPS":  1,
	"hexr.fsm.v1.REASON_STATIC_KEYS":      1,
	"hexr.fsm.v1.Signers.issuers":         1,
	"hexr.fsm.v1.Signers.keys":            1,
	"hexr.fsm.v1.Signers.last":            1,
	"hexr.fsm.v1.LoginKey.number":         1,
	"hexr.fsm.v1.LoginKey.node":           1,
	"hexr.fsm.v1.LoginKey.public_key":     1,
	"hexr.fsm.v1.LoginKey.keep_until":     1,
	"hexr.fsm.v1.OIDCIssuer.number":       1,
	"hexr.fsm.v1.OIDCIssuer.name":         1,
	"hexr.fsm.v1.OIDCIssuer.kind":         1,
	"hexr.fsm.v1.OIDCIssuer.audience":     1,
	"hexr.fsm.v1.OIDCIssuer.owner_id":     1,
	"hexr.fsm.v1.OIDCIssuer.static_keys":  1,
	"hexr.fsm.v1.OIDCIssuer.key_sets":     1,
	"hexr.fsm.v1.OIDCKeySet.url":          1,
	"hexr.fsm.v1.OIDCKeySet.keys":         1,
	"hexr.fsm.v1.OIDCKeySet.confirmed_at": 1,
	"hexr.fsm.v1.OIDCKey.id":              1,
	"hexr.fsm.v1.OIDCKey.public_key":      1,
	"hexr.fsm.v1.OIDCKey.thumbprint":      1,
	"hexr.fsm.v1.OIDCAdd.issuer":          1,
	"hexr.fsm.v1.OIDCAdd.replace":         1,
	"hexr.fsm.v1.OIDCRemove.name":         1,
	"hexr.fsm.v1.OIDCSetKeys.name":        1,
	"hexr.fsm.v1.OIDCSetKeys.key_set":     1,
	"hexr.fsm.v1.Login.login_key":         1,
	"hexr.fsm.v1.Login.issuer":            1,
	"hexr.fsm.v1.Login.url":               1,
	"hexr.fsm.v1.Login.thumbprint":        1,
	"hexr.fsm.v1.Login.not_before":        1,
	"hexr.fsm.v1.BrokerToken.login_key":   1,
	"hexr.fsm.v1.BrokerToken.broker":      1,
	"hexr.fsm.v1.SVIDGrant.signers":       1,
	"hexr.fsm.v1.SVIDGrant.expires":       1,

	// The Vault-compatible API
	"hexr.fsm.v1.Settings.vault_api":    1,
	"hexr.fsm.v1.Access.vault_token":    1,
	"hexr.fsm.v1.VaultToken.login_key":  1,
	"hexr.fsm.v1.VaultToken.ttl":        1,
	"hexr.fsm.v1.Login.vault_token":     1,
	"hexr.fsm.v1.SVID_KIND_VAULT_TOKEN": 1,
	"hexr.fsm.v1.Put.keep_labels":       1,
	"hexr.fsm.v1.Written.labels":        1,
	"hexr.fsm.v1.Destroy.keep_binding":  1,
	"hexr.fsm.v1.VersionMeta.object":    1,
	"hexr.fsm.v1.Secret.object":         1,
	"hexr.fsm.v1.REASON_VAULT_API_OFF":  1,
	"hexr.fsm.v1.REASON_NO_VAULT_CLASS": 1,
	"hexr.fsm.v1.REASON_TOKEN_CHAIN":    1,

	// Forms of values
	"hexr.fsm.v1.Put.form":                 1,
	"hexr.fsm.v1.RotateStage.form":         1,
	"hexr.fsm.v1.FORM_OTHER":               1,
	"hexr.fsm.v1.FORM_OBJECT":              1,
	"hexr.fsm.v1.FORM_PRIVATE_KEY":         1,
	"hexr.fsm.v1.FORM_OAUTH_GRANT":         1,
	"hexr.fsm.v1.FORM_PASSWORD":            1,
	"hexr.fsm.v1.REASON_BROKERED_OBJECT":   1,
	"hexr.fsm.v1.REASON_NEEDS_PRIVATE_KEY": 1,
	"hexr.fsm.v1.REASON_NEEDS_GRANT":       1,
	"hexr.fsm.v1.REASON_NEEDS_EXCHANGE":    1,
	"hexr.fsm.v1.REASON_NEEDS_PASSWORD":    1,

	// PostgreSQL
	"hexr.fsm.v1.Target.PLACE_POSTGRES": 1,
	"hexr.fsm.v1.Target.database":       1,
	"hexr.fsm.v1.Target.scheme":         1,
	"hexr.fsm.v1.Target.parameters":     1,
	"hexr.fsm.v1.Use.database":          1,

	// Exchanges
	"hexr.fsm.v1.Binding.exchange":                 1,
	"hexr.fsm.v1.Exchange.kind":                    1,
	"hexr.fsm.v1.Exchange.url":                     1,
	"hexr.fsm.v1.Exchange.client_id":               1,
	"hexr.fsm.v1.Exchange.basic":                   1,
	"hexr.fsm.v1.Exchange.params":                  1,
	"hexr.fsm.v1.Exchange.KIND_UNSPECIFIED":        1,
	"hexr.fsm.v1.Exchange.KIND_CLIENT_CREDENTIALS": 1,
	"hexr.fsm.v1.Exchange.KIND_REFRESH_TOKEN":      1,
	"hexr.fsm.v1.Exchange.KIND_GITHUB_APP":         1,
	"hexr.fsm.v1.Access.renew_begin":               1,
	"hexr.fsm.v1.RenewBegin.path":                  1,
	"hexr.fsm.v1.RenewBegin.scope":                 1,
	"hexr.fsm.v1.RenewBegin.version":               1,
	"hexr.fsm.v1.RenewBegin.broker":                1,
	"hexr.fsm.v1.Access.renew_commit":              1,
	"hexr.fsm.v1.RenewCommit.path":                 1,
	"hexr.fsm.v1.RenewCommit.scope":                1,
	"hexr.fsm.v1.RenewCommit.generation":           1,
	"hexr.fsm.v1.RenewCommit.sealed":               1,
	"hexr.fsm.v1.RenewCommit.size":                 1,
	"hexr.fsm.v1.REASON_ROLE_WITH_EXCHANGE":        1,
	"hexr.fsm.v1.REASON_NOT_RENEWABLE":             1,
	"hexr.fsm.v1.REASON_NOT_ROTATABLE":             1,

	// Uses
	"hexr.fsm.v1.Use.scope":             2,
	"hexr.fsm.v1.Head.emptied":          2,
	"hexr.fsm.v1.VersionMeta.withdrawn": 2,
	"hexr.fsm.v1.Result.receipt":        2,
	"hexr.fsm.v1.Receipt.epoch":         2,
	"hexr.fsm.v1.Receipt.index":         2,
	"hexr.fsm.v1.Receipt.agent":         2,
	"hexr.fsm.v1.Receipt.scope":         2,
	"hexr.fsm.v1.Receipt.path":          2,
	"hexr.fsm.v1.Receipt.version":       2,
	"hexr.fsm.v1.Receipt.expires_at":    2,

	// Bindings
	"hexr.fsm.v1.Binding.lead":          2,
	"hexr.fsm.v1.Target.also_bearer":    2,
	"hexr.fsm.v1.Target.ca":             2,
	"hexr.fsm.v1.Target.password_auth":  2,
	"hexr.fsm.v1.Target.PLACE_PATH":     2,
	"hexr.fsm.v1.Use.broker_level":      2,
	"hexr.fsm.v1.REASON_BROKER_TOO_OLD": 2,

	// Vault's clients
	"hexr.fsm.v1.Settings.vault_mounts":    2,
	"hexr.fsm.v1.Settings.vault_token_ttl": 2,

	// Revocations
	"hexr.fsm.v1.Access.issued":            2,
	"hexr.fsm.v1.Access.broker_issued":     2,
	"hexr.fsm.v1.Block.issued_before":      2,
	"hexr.fsm.v1.Blocked.revocations":      2,
	"hexr.fsm.v1.BlockSet.revocations":     2,
	"hexr.fsm.v1.Revocation.subject":       2,
	"hexr.fsm.v1.Revocation.issued_before": 2,
	"hexr.fsm.v1.REASON_REVOKED":           2,
	"hexr.fsm.v1.REASON_BROKER_REVOKED":    2,
	"hexr.fsm.v1.REASON_REVOKES_FUTURE":    2,
	"hexr.fsm.v1.REASON_REVOKES_CALLER":    2,
	"hexr.fsm.v1.REASON_STAYS_REVOKED":     2,

	// People
	"hexr.fsm.v1.OIDCIssuer.sign_in":   2,
	"hexr.fsm.v1.SignIn.email_domains": 2,
	"hexr.fsm.v1.SignIn.client_secret": 2,
	"hexr.fsm.v1.SignIn.redirect_url":  2,

	"hexr.fsm.v1.SignIn.trust_unverified_email": 3,

	// Rollbacks
	"hexr.fsm.v1.Access.rollback":            2,
	"hexr.fsm.v1.Rollback.path":              2,
	"hexr.fsm.v1.Rollback.scope":             2,
	"hexr.fsm.v1.Rollback.version":           2,
	"hexr.fsm.v1.Rollback.expected_version":  2,
	"hexr.fsm.v1.Written.restored":           2,
	"hexr.fsm.v1.Written.expires_at":         2,
	"hexr.fsm.v1.VersionMeta.binding_digest": 2,
	"hexr.fsm.v1.VersionMeta.put_expires_at": 2,
	"hexr.fsm.v1.REASON_NO_EARLIER_VERSION":  2,
	"hexr.fsm.v1.REASON_BINDING_CHANGED":     2,
	"hexr.fsm.v1.REASON_ROLLBACK_OF_GRANT":   2,

	// Client secrets
	"hexr.fsm.v1.Access.set_client_secret": 2,
	"hexr.fsm.v1.SetClientSecret.path":     2,
	"hexr.fsm.v1.SetClientSecret.scope":    2,
	"hexr.fsm.v1.SetClientSecret.sealed":   2,
	"hexr.fsm.v1.SetClientSecret.size":     2,
	"hexr.fsm.v1.Head.client_secret":       2,
	"hexr.fsm.v1.Secret.client_secret":     2,
	"hexr.fsm.v1.REASON_NO_GRANT":          2,

	// Listing all scopes
	"hexr.fsm.v1.List.all_scopes":           3,
	"hexr.fsm.v1.Access.index_scopes":       3,
	"hexr.fsm.v1.IndexScopes.scopes":        3,
	"hexr.fsm.v1.IndexScopes.complete":      3,
	"hexr.fsm.v1.Meta.scopes_indexed":       3,
	"hexr.fsm.v1.REASON_OWN_SCOPES_ONLY":    3,
	"hexr.fsm.v1.REASON_SCOPES_NOT_INDEXED": 3,

	// Limits
	"hexr.fsm.v1.Access.set_limit":     3,
	"hexr.fsm.v1.SetLimit.path":        3,
	"hexr.fsm.v1.SetLimit.scope":       3,
	"hexr.fsm.v1.SetLimit.requests":    3,
	"hexr.fsm.v1.SetLimit.per":         3,
	"hexr.fsm.v1.SetLimit.read_only":   3,
	"hexr.fsm.v1.SetLimit.presets":     3,
	"hexr.fsm.v1.Head.limit":           3,
	"hexr.fsm.v1.Secret.limit":         3,
	"hexr.fsm.v1.Secret.counts":        3,
	"hexr.fsm.v1.Written.limit":        3,
	"hexr.fsm.v1.Limit.requests":       3,
	"hexr.fsm.v1.Limit.per":            3,
	"hexr.fsm.v1.Limit.read_only":      3,
	"hexr.fsm.v1.Counts.ends_at":       3,
	"hexr.fsm.v1.Counts.agents":        3,
	"hexr.fsm.v1.Count.agent":          3,
	"hexr.fsm.v1.Count.requests":       3,
	"hexr.fsm.v1.REASON_LIMIT_REACHED": 3,
	"hexr.fsm.v1.REASON_READ_ONLY":     3,
	"hexr.fsm.v1.REASON_NOT_BROKERED":  3,
	"hexr.fsm.v1.REASON_LOSES_LIMIT":   3,
	"hexr.fsm.v1.REASON_NO_READ_ONLY":  3,

	// Moves
	"hexr.fsm.v1.Member.moved_at":          3,
	"hexr.fsm.v1.MemberAnnounce.moved_at":  3,
	"hexr.fsm.v1.MemberAnnounce.follows":   3,
	"hexr.fsm.v1.MemberAnnounce.audit_key": 3,

	// Copies
	"hexr.fsm.v1.Access.copy":                4,
	"hexr.fsm.v1.Copy.path":                  4,
	"hexr.fsm.v1.Copy.scope":                 4,
	"hexr.fsm.v1.Copy.source_path":           4,
	"hexr.fsm.v1.Copy.source_scope":          4,
	"hexr.fsm.v1.Copy.source_version":        4,
	"hexr.fsm.v1.Copy.sealed":                4,
	"hexr.fsm.v1.Describe.copy_path":         4,
	"hexr.fsm.v1.Describe.copy_scope":        4,
	"hexr.fsm.v1.REASON_COPY_ACROSS_TENANTS": 4,
	"hexr.fsm.v1.REASON_NO_SOURCE":           4,
	"hexr.fsm.v1.REASON_COPY_OF_GRANT":       4,
	"hexr.fsm.v1.REASON_COPY_OF_ROLE":        4,
	"hexr.fsm.v1.REASON_COPY_OF_CANARY":      4,
	"hexr.fsm.v1.REASON_COPY_TOO_LARGE":      4,
	"hexr.fsm.v1.REASON_DESTINATION_EXISTS":  4,
	"hexr.fsm.v1.REASON_SHADOWS_HIDDEN":      4,
	"hexr.fsm.v1.REASON_CHANGED_MEANWHILE":   4,

	// Closed epochs
	"hexr.fsm.v1.Recover.closed": 4,
	"hexr.fsm.v1.Meta.closed":    4,
	"hexr.fsm.v1.Access.open":    4,
	"hexr.fsm.v1.REASON_CLOSED":  4,

	// What the console shows
	"hexr.fsm.v1.VersionInfo.binding_changed": 4,
	"hexr.fsm.v1.SecretRequest.askers":        4,
	"hexr.fsm.v1.Asker.role":                  4,
	"hexr.fsm.v1.Asker.person":                4,

	// Deleted versions
	"hexr.fsm.v1.Access.delete_version":       4,
	"hexr.fsm.v1.Access.undelete_version":     4,
	"hexr.fsm.v1.OneVersion.path":             4,
	"hexr.fsm.v1.OneVersion.scope":            4,
	"hexr.fsm.v1.OneVersion.version":          4,
	"hexr.fsm.v1.VersionMeta.deleted_at":      4,
	"hexr.fsm.v1.VersionInfo.deleted_at":      4,
	"hexr.fsm.v1.Secret.version_deleted":      4,
	"hexr.fsm.v1.Put.vault_cas":               4,
	"hexr.fsm.v1.REASON_VERSION_DELETED":      4,
	"hexr.fsm.v1.REASON_ONLY_VERSION_DELETED": 4,
}

// LevelOf returns the feature level that an access needs.
func LevelOf(a *fsmpb.Access) uint32 {
	level, _ := levelOf(a)
	return level
}

// LevelOfRow returns the lowest feature level at which a stored row or a result may have all the fields that it has.
func LevelOfRow(row proto.Message) uint32 {
	level, _ := levelOf(row)
	return level
}

// levelOf returns the feature level that an access or an entry needs, and whether this version knows all its fields.
func levelOf(m proto.Message) (level uint32, known bool) {
	known = protofield.Walk(m.ProtoReflect(), func(f protoreflect.FieldDescriptor, v protoreflect.Value) {
		level = max(level, levels[f.FullName()])
		switch {
		case f.FullName() == "hexr.fsm.v1.SettingsSet.name":
			level = max(level, levels["hexr.fsm.v1.Settings."+protoreflect.FullName(v.String())])
		case f.Enum() != nil && !f.IsList():
			if value := f.Enum().Values().ByNumber(v.Enum()); value != nil {
				level = max(level, levels[value.FullName()])
			}
		}
	})
	return level, known
}

// validateLevel keeps out of the log what a member might not understand. Apply can't refuse such an access, because an older
// node stops as soon as it reads the entry.
func (st *State) validateLevel(a *fsmpb.Access) error {
	needed, known := levelOf(a)
	raise := a.GetRaiseLevel()
	switch {
	case !known, raise.GetLevel() > maxLevel:
		return refuse("it has fields that this node does not know")
	case needed > st.Level:
		return refuse(fmt.Sprintf("it needs feature level %d, and the cluster is at %d", needed, st.Level))
	case raise != nil && int(raise.GetJoins()) != len(st.EveryJoin()):
		return refuse("a node joined while the members' versions were checked; try again")
	}
	return nil
}

// raiseLevel never lowers the level. The audit shows it as a change of a setting, because the audit tools of level 0 refuse
// a row with an operation that they don't know.
func (x *access) raiseLevel(op *fsmpb.RaiseLevel) *fsmpb.Result {
	x.st.Level = max(x.st.Level, op.GetLevel())
	x.detail = fmt.Sprintf("feature_level=%d", x.st.Level)
	return granted()
}
