package vitals

import (
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
)

// allowedUntil is the fullest state of the disks in which an operation still passes. It has an entry for each field of
// fsmpb.Access.op. The audit's operations would not do as keys, because unrelated accesses share one.
var allowedUntil = map[protoreflect.Name]Space{
	// What stores more than its audit row, or can wait.
	"put": spaceWarning, "rollback": spaceWarning, "copy": spaceWarning, "set_client_secret": spaceWarning,
	"rotate_begin": spaceWarning, "rotate_stage": spaceWarning, "rotate_schedule": spaceWarning,
	"request_secret": spaceWarning, "deny_request": spaceWarning, "key_rewrap": spaceWarning, "recover": spaceWarning,

	// Reads and refusals, each of which adds an audit row.
	"get": spaceVeryLow, "issue_token": spaceVeryLow, "list": spaceVeryLow, "versions": spaceVeryLow, "watch": spaceVeryLow,
	"undelete": spaceVeryLow, "undelete_version": spaceVeryLow, "list_requests": spaceVeryLow,
	"wrong_class": spaceVeryLow, "throttle_summary": spaceVeryLow, "identity_refused": spaceVeryLow,
	// Uses, and what they depend on. A renewal adds no version.
	"use": spaceVeryLow, "broker_token": spaceVeryLow, "renew_begin": spaceVeryLow,
	// A backup stores a row here, and is needed most when a disk is about to fill up.
	"backup_create": spaceVeryLow, "backup_stored": spaceVeryLow,
	// Listing all scopes depends on this, and it happens once.
	"index_scopes": spaceVeryLow,

	// What makes room. Vault's routes describe a secret before they delete it.
	"delete": spaceCritical, "destroy": spaceCritical, "describe": spaceCritical, "sweep": spaceCritical,
	"audit_archived": spaceCritical, "audit_witnessed": spaceCritical, "audit_remove": spaceCritical,
	// A delete through Vault's routes makes no room, but it withdraws a key.
	"delete_version": spaceCritical,
	// What ends a rotation or a renewal: the old credential may no longer work.
	"rotate_commit": spaceCritical, "rotate_abort": spaceCritical, "renew_commit": spaceCritical,
	// What operators need to find the cause, shut somebody out, and change nodes and keys.
	"audit_query": spaceCritical, "audit_tail": spaceCritical, "audit_verify": spaceCritical, "audit_checkpoint": spaceCritical,
	"block": spaceCritical, "unblock": spaceCritical, "block_list": spaceCritical, "set_limit": spaceCritical,
	"identity_add": spaceCritical, "identity_remove": spaceCritical, "identities_get": spaceCritical,
	"oidc_add": spaceCritical, "oidc_remove": spaceCritical,
	"settings_get": spaceCritical, "settings_set": spaceCritical, "raise_level": spaceCritical, "open": spaceCritical,
	"token_create": spaceCritical, "token_list": spaceCritical, "token_revoke": spaceCritical,
	"join": spaceCritical, "member_promote": spaceCritical, "member_remove": spaceCritical,
	"member_transfer": spaceCritical, "member_leave": spaceCritical, "member_announce": spaceCritical,
	"key_add": spaceCritical, "key_durable": spaceCritical, "key_activate": spaceCritical,
	"key_release": spaceCritical, "key_use": spaceCritical, "keys_get": spaceCritical,
	"recovery_create": spaceCritical, "bootstrap": spaceCritical,
	// Callers may have to log in for any of these.
	"login": spaceCritical, "vault_token": spaceCritical, "oidc_set_keys": spaceCritical,
}

// opField is the choice between operations.
var opField = (&fsmpb.Access{}).ProtoReflect().Descriptor().Oneofs().ByName("op")

// allows says whether an operation passes while the disks are in this state.
func (s Space) allows(op protoreflect.Name) bool { return s < spaceLow || s <= allowedUntil[op] }

// Refuses reports whether an access must stay out of the log while the disks are in this state.
func (s Space) Refuses(a *fsmpb.Access) bool {
	op := a.ProtoReflect().WhichOneof(opField)
	return op != nil && !s.allows(op.Name())
}
