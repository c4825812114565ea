package api

import (
	"cmp"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/refusal"
)

// OutcomeError returns the refusal for what the log decided, or nil if the access was granted.
func OutcomeError(r *fsmpb.Result) error {
	switch {
	case r.GetOutcome() == fsmpb.Outcome_OUTCOME_GRANTED, replayed(r):
		return nil
	case r.GetInvalid() != "":
		return invalid(r.GetInvalid())
	}
	return cmp.Or(reasonRefusals[r.GetReason()], outcomeRefusals[r.GetOutcome()], errInternal)
}

// outcomeRefusals are the answers to what the log decided, other than granted and replayed.
var outcomeRefusals = map[fsmpb.Outcome]*refusal.Error{
	fsmpb.Outcome_OUTCOME_DENIED:    errDenied,
	fsmpb.Outcome_OUTCOME_CANARY:    errDenied, // agents don't learn that it was one
	fsmpb.Outcome_OUTCOME_NOT_FOUND: errNotFound,
	fsmpb.Outcome_OUTCOME_CONFLICT:  errConflict,
	fsmpb.Outcome_OUTCOME_SHADOWED: refusal.New(codes.FailedPrecondition, "SHADOWED",
		"another secret of this path would be read instead, which a provisioner put or which is in the process's own scope. "+
			"One that was deleted counts, too: use another path, or destroy that secret"),
	fsmpb.Outcome_OUTCOME_EXPIRED: errExpired,
	fsmpb.Outcome_OUTCOME_BLOCKED: errBlocked,
	fsmpb.Outcome_OUTCOME_QUOTA:   errQuota,
	fsmpb.Outcome_OUTCOME_MISMATCH: refusal.New(codes.InvalidArgument, "REQUEST_ID_REUSED",
		"this request id was used for another request: make a new one for each"),
	fsmpb.Outcome_OUTCOME_GONE: refusal.New(codes.FailedPrecondition, "DESTROYED",
		"it was destroyed and can't come back: put it again"),
	fsmpb.Outcome_OUTCOME_STALE: refusal.New(codes.Unavailable, "STALE",
		"the request was held up for too long and was not applied: try again"),
	fsmpb.Outcome_OUTCOME_NO_SPACE: refusal.New(codes.ResourceExhausted, "DISK_LOW",
		"the disks of the cluster are nearly full, nothing was applied: destroy what is not needed, and tell an operator"),
	fsmpb.Outcome_OUTCOME_BROKERED: refusal.New(codes.PermissionDenied, "BROKERED",
		"only a broker may use this secret, so no program can get it. Pass on the placeholder that `hexrd run` puts into the environment when the program starts "+
			"(for a service of your own, with --proxy --env NAME=PATH). The service's client finds that by itself, and so does Python's vault.provider"),
	fsmpb.Outcome_OUTCOME_UNBOUND: refusal.New(codes.PermissionDenied, "UNBOUND",
		"no broker may send this secret with that request: `hexrd describe` shows for which hosts, paths and methods it is. A path with `..`, `//`, `;` or `%25` fits none"),
	fsmpb.Outcome_OUTCOME_CLOUD_ROLE: refusal.New(codes.FailedPrecondition, "CLOUD_ROLE",
		"this is a cloud role, which has no value: ask for a token (`hexrd cloud token`), or run the program with `hexrd run --cloud`"),
	fsmpb.Outcome_OUTCOME_NO_CLOUD_ROLE: refusal.New(codes.FailedPrecondition, "NO_CLOUD_ROLE",
		"this secret is no cloud role: read its value, or have a provisioner put a role there (`hexrd cloud put`)"),
	fsmpb.Outcome_OUTCOME_NO_ISSUER: refusal.New(codes.FailedPrecondition, "NO_ISSUER",
		"the cluster can't sign tokens yet: an operator sets its URL (`hexrd settings set issuer`) and makes a key (`hexrd keys rotate signing`)"),
	fsmpb.Outcome_OUTCOME_LONG_SUBJECT: refusal.New(codes.FailedPrecondition, "SUBJECT_TOO_LONG",
		"clouds take SPIFFE IDs of up to 255 bytes, and this one is longer: use shorter names for tenant, agent or process"),
	fsmpb.Outcome_OUTCOME_INVALID: invalid("the cluster refused the request: check sizes, and name a scope where the identity is no agent"),
}

const asProvisioner = "`hexrd dev exec /hexr/provisioner/TENANT/ann -- hexrd ... --agent TENANT/AGENT`"

// reasonRefusals come before outcomeRefusals, where the log has given a reason.
var reasonRefusals = map[fsmpb.Reason]*refusal.Error{
	fsmpb.Reason_REASON_PROVISIONERS_ONLY: errDenied.With(
		"only a provisioner puts a cloud role or a canary, approves a request, or says where brokers may send a value. In a dev cluster, be one: " + asProvisioner),
	fsmpb.Reason_REASON_PROVISIONED: errDenied.With("only a provisioner changes this secret, since a provisioner put it or its path is brokered: see `hexrd describe`. " +
		"In a dev cluster, replace it with `hexrd run --import`, or be one: " + asProvisioner),
	fsmpb.Reason_REASON_UNSENDABLE: invalid("value: brokers send this secret in a header, so it has 8 bytes to 8 KiB of ASCII in one line, " +
		"with no space at either end: is it only a placeholder of `hexrd run`, too short, or does it have a stray space, curly quotes or a line break? " +
		"If it is the real key, `hexrd put --broker none` lets agents read it instead"),
	fsmpb.Reason_REASON_DELETED: errNotFound.With("this secret is deleted: undelete it, or put it again. Until it is destroyed, it hides those of broader scopes"),
	fsmpb.Reason_REASON_CURRENT_GONE: errNotFound.With("the current version was destroyed or has expired: put the secret again. " +
		"While earlier versions are left, it hides those of broader scopes: `hexrd versions` shows them"),
	fsmpb.Reason_REASON_NOT_DELETED: errConflict.With("this secret is not deleted, and a destroyed version can't come back: put the value again"),
	fsmpb.Reason_REASON_NOT_IN_SCOPE: errNotFound.With("the scope has no such secret: a change looks only in the scope that it names, by default the agent's. " +
		"`hexrd list` shows paths and scopes"),
	fsmpb.Reason_REASON_LOSES_BINDING: refusal.New(codes.PermissionDenied, "BROKERED",
		"an agent wrote this secret at the path of a brokered one, and could read what a rotation stores: use `hexrd put`, which keeps it brokered"),
	fsmpb.Reason_REASON_LEASE_HELD: refusal.New(codes.Aborted, "ROTATION_UNDER_WAY",
		"another rotator is at work on this secret: wait for its new version, or for its lease to end"),
	fsmpb.Reason_REASON_LEASE_LOST: refusal.New(codes.Aborted, "ROTATION_LOST",
		"this rotation is over, or another rotator took it over: begin again"),
	fsmpb.Reason_REASON_PUT_MEANWHILE: errConflict.With("somebody put a version during this rotation, and that one stays current. " +
		"If the rotation has changed the key at its service already, rotate again"),

	fsmpb.Reason_REASON_REQUEST_NOT_OPEN: refusal.New(codes.Aborted, "REQUEST_NOT_OPEN",
		"the request was answered or has ended, or it is for another path or scope; nothing was changed: see `hexrd request list`"),
	fsmpb.Reason_REASON_APPROVAL_REPLACES: errConflict.With("the secret exists by now, and an approval replaces none: deny the request, or delete the secret first"),
	fsmpb.Reason_REASON_HAS_SECRET: refusal.New(codes.Aborted, "HAS_SECRET",
		"this identity can use a secret of that name already: `hexrd describe` shows whether it can read it, or needs a broker"),
	fsmpb.Reason_REASON_TOO_MANY_REQUESTS: errQuota.With("this agent has 20 open requests, or its tenant 500: wait until a provisioner answers them"),

	fsmpb.Reason_REASON_HAS_CLUSTER: refusal.New(codes.Aborted, "HAS_CLUSTER",
		"this node belongs to a cluster, nothing was changed: `hexrd status` shows it; only a node with an empty data directory can begin one"),
	fsmpb.Reason_REASON_NO_MEMBER: errNotFound.With("no member has this ID: `hexrd members` lists them"),
	fsmpb.Reason_REASON_MEMBERS_CHANGED: refusal.New(codes.Aborted, "MEMBERS_CHANGED",
		"another member was removed at the same time, nothing was changed: see `hexrd members`, then try again"),
	fsmpb.Reason_REASON_MEMBER_EXISTS: refusal.Denied.With("a member of this ID exists, with another disk or address. If its disk is lost, join with a token of " +
		"`hexrd token create NODE-ID --replace` where nodes need one. If that member still runs, stop it, or give this node another ID"),
	fsmpb.Reason_REASON_TOO_MANY_MEMBERS: refusal.Denied.With("the cluster has as many members as it may have: `hexrd members remove` those that are gone"),
	fsmpb.Reason_REASON_TOKEN_NEEDED: refusal.Denied.With("it needs a token to join: make one with `hexrd token create NODE-ID`, and give it to `hexrd join` or `hexrd start` in --token-file; " +
		"add --replace for an ID that was a member before"),
	fsmpb.Reason_REASON_TOKEN_INVALID: refusal.Denied.With("the token is not one for this node, or is used or expired, or the ID was removed or lost in a recovery: " +
		"make a new one with `hexrd token create NODE-ID`, and add --replace for an ID that was a member before"),

	fsmpb.Reason_REASON_KEY_PENDING: refusal.New(codes.Aborted, "ROTATION_PENDING",
		"a rotation of this kind is under way: `hexrd keys status` shows which members it waits for"),
	fsmpb.Reason_REASON_KEY_NOT_READY: refusal.New(codes.FailedPrecondition, "KEY_NOT_READY",
		"only a pending signing key that all members hold can replace the one before it: see `hexrd keys status`"),
	fsmpb.Reason_REASON_TOO_MANY_KEYS:    refusal.New(codes.ResourceExhausted, "TOO_MANY_KEYS", "the cluster has had as many keys as it can keep"),
	fsmpb.Reason_REASON_HAS_RECOVERY_KEY: refusal.Denied.With("the cluster has another recovery key, and that one stays: discard the shares that were just shown"),

	fsmpb.Reason_REASON_LIST_FULL:   errQuota.With("the cluster keeps no more of these: list them, and remove those that are not needed"),
	fsmpb.Reason_REASON_NOT_BLOCKED: errNotFound.With("nobody is blocked under this name: `hexrd block list` shows the names to use"),
	fsmpb.Reason_REASON_NO_RULE:     errNotFound.With("there is no rule that is written like this: `hexrd identity list` shows them"),
	fsmpb.Reason_REASON_PATTERN_FITS: refusal.New(codes.FailedPrecondition, "PATTERN_FITS",
		"a pattern fits this ID, too, and would make it an agent that reads values. `hexrd block` it first, then remove the rule; "+
			"`hexrd unblock` it if it is to be an agent"),
	fsmpb.Reason_REASON_NO_TOKEN: errNotFound.With("no join token has this id: `hexrd token list` shows them"),

	fsmpb.Reason_REASON_OLD_CHECKPOINT: refusal.New(codes.Aborted, "OLD_CHECKPOINT",
		"the nodes have a newer checkpoint that witnesses signed: take a new one to them"),
}
