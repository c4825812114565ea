package api

import (
	"cmp"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/audit"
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

// outcomeError is OutcomeError with a denial worded for the call. The wording depends only on the method, so a
// canary reads like any other denial.
func (c *call) outcomeError(r *fsmpb.Result) error {
	err := OutcomeError(r)
	if err != nil && refusalOf(err) == errDenied {
		return cmp.Or(denials[c.method.audited], errDenied)
	}
	return err
}

var (
	errReadDenied = errDenied.With("permission denied: this identity cannot access the secret. " +
		"Check the scope, and whether the secret belongs to another of the agent's roles")
	errAuditDenied = errDenied.With("permission denied: agents can read only their own audit rows, and tenant auditors only their tenant's. " +
		"Remove or change the caller filter")
)

// denials replace errDenied for operations that have more specific advice.
var denials = map[audit.Operation]*refusal.Error{
	audit.OpGet:        errReadDenied,
	audit.OpDescribe:   errReadDenied,
	audit.OpVersions:   errReadDenied,
	audit.OpIssueToken: errReadDenied,
	audit.OpUse: errDenied.With("permission denied: the agent cannot use the secret through this broker. " +
		"Check that both are in the same tenant, and whether the secret belongs to another of the agent's roles"),
	audit.OpDestroy: errDenied.With("permission denied: this identity cannot destroy secrets in that scope. " +
		"Check the scope; an agent-wide secret can be destroyed only by the agent's main role or a provisioner"),
	audit.OpAuditQuery: errAuditDenied,
	audit.OpAuditTail:  errAuditDenied,
}

// outcomeRefusals are the answers to what the log decided, other than granted and replayed.
var outcomeRefusals = map[fsmpb.Outcome]*refusal.Error{
	fsmpb.Outcome_OUTCOME_DENIED:    errDenied,
	fsmpb.Outcome_OUTCOME_CANARY:    errDenied, // agents don't learn that it was one
	fsmpb.Outcome_OUTCOME_NOT_FOUND: errNotFound,
	fsmpb.Outcome_OUTCOME_CONFLICT:  errConflict,
	fsmpb.Outcome_OUTCOME_SHADOWED: refusal.New(codes.FailedPrecondition, "SHADOWED",
		"this path is shadowed by a provisioned secret or a role's own, which would be read instead. "+
			"To replace a role's own secret, name the role as the scope. Otherwise use another path, or destroy that secret (deleting it is not enough)"),
	fsmpb.Outcome_OUTCOME_EXPIRED: errExpired,
	fsmpb.Outcome_OUTCOME_BLOCKED: errBlocked,
	fsmpb.Outcome_OUTCOME_QUOTA:   errQuota,
	fsmpb.Outcome_OUTCOME_MISMATCH: refusal.New(codes.InvalidArgument, "REQUEST_ID_REUSED",
		"this request id was already used for a different request: use a new id for each request"),
	fsmpb.Outcome_OUTCOME_GONE: refusal.New(codes.FailedPrecondition, "DESTROYED",
		"the secret or version was destroyed and cannot be restored: put it again"),
	fsmpb.Outcome_OUTCOME_STALE: refusal.New(codes.Unavailable, "STALE",
		"the request was delayed too long and was not applied: retry it"),
	fsmpb.Outcome_OUTCOME_NO_SPACE: refusal.New(codes.ResourceExhausted, "DISK_LOW",
		"the cluster's disks are nearly full, so nothing was read or changed: ask an operator to add disk space, "+
			"or to archive the audit log and set audit_keep (`hexrd status` says how)"),
	fsmpb.Outcome_OUTCOME_BROKERED: refusal.New(codes.PermissionDenied, "BROKERED",
		"this secret is hidden, so programs cannot read it. Use the placeholder that `hexrd run` sets in the environment instead "+
			"(Python's vault.provider finds it; for your own service, add --env NAME=PATH)"),
	fsmpb.Outcome_OUTCOME_UNBOUND: refusal.New(codes.PermissionDenied, "UNBOUND",
		"the secret's binding does not allow this request: `hexrd describe` shows the allowed hosts, paths and methods. Paths with `..`, `//`, `;` or `%25` never match"),
	fsmpb.Outcome_OUTCOME_CLOUD_ROLE: refusal.New(codes.FailedPrecondition, "CLOUD_ROLE",
		"this secret is a cloud role and has no value: get a token with `hexrd cloud token`, or start the program with `hexrd run --cloud`"),
	fsmpb.Outcome_OUTCOME_NO_CLOUD_ROLE: refusal.New(codes.FailedPrecondition, "NO_CLOUD_ROLE",
		"this secret is not a cloud role: read its value, or ask a provisioner to store a role with `hexrd cloud put`"),
	fsmpb.Outcome_OUTCOME_NO_ISSUER: refusal.New(codes.FailedPrecondition, "NO_ISSUER",
		"the cluster cannot sign tokens yet: an operator must set the issuer URL (`hexrd settings set issuer`) and create a signing key (`hexrd keys rotate signing`)"),
	fsmpb.Outcome_OUTCOME_LONG_SUBJECT: refusal.New(codes.FailedPrecondition, "SUBJECT_TOO_LONG",
		"this SPIFFE ID exceeds the 255 bytes that cloud providers accept: use a shorter tenant, agent or role name"),
	fsmpb.Outcome_OUTCOME_INVALID: invalid("the cluster rejected the request as invalid: check the size limits, and specify a scope if the caller is not an agent"),
}

const asProvisioner = "`hexrd dev exec /hexr/provisioner/TENANT/dev -- hexrd ... --agent TENANT/AGENT`"

const undeleteInVault = "restore it with `vault kv undelete -versions=N MOUNT/PATH` (`hexrd versions` shows N), or put the secret again"

const rebind = "To store another kind of secret here, set a new binding with `hexrd put --broker`"

// reasonRefusals come before outcomeRefusals, where the log has given a reason.
var reasonRefusals = map[fsmpb.Reason]*refusal.Error{
	fsmpb.Reason_REASON_PROVISIONERS_ONLY: errDenied.With(
		"only a provisioner can store a cloud role or a canary, approve a request, or set a broker binding. In a dev cluster, run " + asProvisioner),
	fsmpb.Reason_REASON_PROVISIONED: errDenied.With("only a provisioner can change this secret, because it is provisioned or its path is hidden (see `hexrd describe`). " +
		"In a dev cluster, replace a role's own with `hexrd put PATH --scope ROLE`. Replace any other with `hexrd run --import`, or run " + asProvisioner),
	fsmpb.Reason_REASON_UNSENDABLE: invalid("value: a hidden secret must be one line of ASCII, 8 bytes to 8 KiB, without surrounding spaces, " +
		"and not a `hexrd run` placeholder. Check for a stray space, curly quotes or a line break, " +
		"or use `hexrd put --broker none` to let agents read it directly"),
	fsmpb.Reason_REASON_DELETED: errNotFound.With("this secret is deleted: undelete it, or put it again. Until it is destroyed, it shadows the same path in broader scopes"),
	fsmpb.Reason_REASON_CURRENT_GONE: errNotFound.With("the current version was destroyed or has expired: put the secret again. " +
		"While earlier versions remain (`hexrd versions`), it shadows the same path in broader scopes"),
	fsmpb.Reason_REASON_NOT_DELETED: errConflict.With("this secret is not deleted, so there is nothing to undelete. If a version was destroyed, put the value again"),
	fsmpb.Reason_REASON_VERSION_DELETED: errNotFound.With("this version was deleted through Vault's API: " + undeleteInVault +
		". While a deleted version is current, it shadows the same path in broader scopes"),
	fsmpb.Reason_REASON_ONLY_VERSION_DELETED: errConflict.With("only the current version is deleted, through Vault's API: " + undeleteInVault),
	fsmpb.Reason_REASON_NOT_IN_SCOPE: errNotFound.With("no such secret in this scope: a write applies only to the scope it names, by default the agent's. " +
		"`hexrd list` shows paths and scopes"),
	fsmpb.Reason_REASON_LOSES_BINDING: refusal.New(codes.PermissionDenied, "BROKERED",
		"this secret is at a hidden path but has no binding, so agents could read a rotated value: use `hexrd put`, which keeps it hidden"),
	fsmpb.Reason_REASON_LEASE_HELD: refusal.New(codes.Aborted, "ROTATION_UNDER_WAY",
		"another rotation of this secret is in progress: wait for it to finish, or for its lease to expire"),
	fsmpb.Reason_REASON_LEASE_LOST: refusal.New(codes.Aborted, "ROTATION_LOST",
		"this rotation has finished, or another rotator took over its lease: start a new rotation"),
	fsmpb.Reason_REASON_PUT_MEANWHILE: errConflict.With("another version was written during this rotation and remains current. " +
		"If the rotation already changed the key at its service, rotate again"),

	fsmpb.Reason_REASON_REQUEST_NOT_OPEN: refusal.New(codes.Aborted, "REQUEST_NOT_OPEN",
		"the request is already answered, has expired, or is for another path or scope, so nothing was changed: see `hexrd request list`"),
	fsmpb.Reason_REASON_APPROVAL_REPLACES: errConflict.With("the secret already exists, and an approval cannot replace it: deny the request, or delete the secret first"),
	fsmpb.Reason_REASON_HAS_SECRET: refusal.New(codes.Aborted, "HAS_SECRET",
		"this identity already has a secret at that path: `hexrd describe` shows whether it is readable or hidden"),
	fsmpb.Reason_REASON_TOO_MANY_REQUESTS: errQuota.With("too many open requests (20 per agent, 500 per tenant): wait until a provisioner answers some"),

	fsmpb.Reason_REASON_HAS_CLUSTER: refusal.New(codes.Aborted, "HAS_CLUSTER",
		"this node already belongs to a cluster (see `hexrd status`), so nothing was changed. Only a node with an empty data directory can initialize one"),
	fsmpb.Reason_REASON_NO_MEMBER: errNotFound.With("no member has this ID: `hexrd members` lists them"),
	fsmpb.Reason_REASON_MEMBERS_CHANGED: refusal.New(codes.Aborted, "MEMBERS_CHANGED",
		"another member was removed concurrently, so nothing was changed: check `hexrd members`, then retry"),
	fsmpb.Reason_REASON_MEMBER_EXISTS: refusal.Denied.With("a member with this ID already exists with a different disk or address. If its disk is lost, join with a token from " +
		"`hexrd token create NODE-ID --replace`; if it is still running, stop it or give this node another ID"),
	fsmpb.Reason_REASON_TOO_MANY_MEMBERS: refusal.Denied.With("the cluster has reached its member limit: remove dead members with `hexrd members remove`"),
	fsmpb.Reason_REASON_TOKEN_NEEDED: refusal.Denied.With("a join token is required: create one with `hexrd token create NODE-ID`, and pass it to `hexrd join` or `hexrd start` with --token-file. " +
		"Use --replace when reusing a node ID"),
	fsmpb.Reason_REASON_TOKEN_INVALID: refusal.Denied.With("the join token is used, expired, or not valid for this node ID: create a new one with `hexrd token create NODE-ID`. " +
		"Use --replace when reusing a node ID, including one that was removed or lost in a recovery"),

	fsmpb.Reason_REASON_KEY_PENDING: refusal.New(codes.Aborted, "ROTATION_PENDING",
		"a rotation of this key is already in progress: `hexrd keys status` shows which members it is waiting for"),
	fsmpb.Reason_REASON_KEY_NOT_READY: refusal.New(codes.FailedPrecondition, "KEY_NOT_READY",
		"only a pending signing key that all members hold can be activated: see `hexrd keys status`"),
	fsmpb.Reason_REASON_TOO_MANY_KEYS:    refusal.New(codes.ResourceExhausted, "TOO_MANY_KEYS", "the cluster has reached its lifetime limit of keys"),
	fsmpb.Reason_REASON_HAS_RECOVERY_KEY: refusal.Denied.With("the cluster already has a recovery key, which stays in effect: discard the shares that were just shown"),

	fsmpb.Reason_REASON_LIST_FULL:   errQuota.With("the cluster has reached its limit for entries of this kind: list them, and remove those you no longer need"),
	fsmpb.Reason_REASON_NOT_BLOCKED: errNotFound.With("no block has this name: `hexrd block list` shows the exact names"),
	fsmpb.Reason_REASON_NO_RULE:     errNotFound.With("no such identity rule: `hexrd identity list` shows the exact rules"),
	fsmpb.Reason_REASON_PATTERN_FITS: refusal.New(codes.FailedPrecondition, "PATTERN_FITS",
		"a pattern also matches this ID, so removing the rule would make it an agent that can read secrets. Run `hexrd block` on it first, "+
			"then remove the rule, and run `hexrd unblock` only if it should be an agent"),
	fsmpb.Reason_REASON_NO_TOKEN: errNotFound.With("no join token has this id: `hexrd token list` shows them"),

	fsmpb.Reason_REASON_REVOKED:        errRevoked,
	fsmpb.Reason_REASON_BROKER_REVOKED: errBrokerRevoked,
	fsmpb.Reason_REASON_REVOKES_FUTURE: invalid("issued_before: this time is in the future, so it would also revoke new credentials; check the time zone and your clock"),
	fsmpb.Reason_REASON_REVOKES_CALLER: invalid("issued_before: this would revoke the credential that you are using. " +
		"Get a new one first: `hexrd cert renew --new-key NAME` prints the command to run with it"),
	fsmpb.Reason_REASON_STAYS_REVOKED: errNotFound.With("this identity is not blocked, and its revoked credentials cannot be restored: " +
		"issue a new one, for example with `hexrd cert renew --new-key NAME`"),

	fsmpb.Reason_REASON_CLOSED: errClosed,

	fsmpb.Reason_REASON_SIGNER_CHANGED:  errSignerChanged,
	fsmpb.Reason_REASON_NOT_OWN_BROKER:  errDenied.With("the audience is not the SPIFFE ID of a broker in this agent's tenant: check it with `hexrd identity test`"),
	fsmpb.Reason_REASON_NO_OIDC_ISSUER:  errNotFound.With("no such OIDC issuer: `hexrd oidc list` shows the names and URLs"),
	fsmpb.Reason_REASON_ISSUER_EXISTS:   errConflict.With("an OIDC issuer with this name has other settings: use --replace to change them"),
	fsmpb.Reason_REASON_ISSUER_OVERLAPS: errConflict.With("another OIDC issuer already accepts these tokens (see `hexrd oidc list`): use a different --audience"),
	fsmpb.Reason_REASON_STATIC_KEYS:     errDenied.With("this issuer's keys came from a file: change them on a node with `hexrd oidc add --replace`"),

	fsmpb.Reason_REASON_VAULT_API_OFF: refusal.New(codes.FailedPrecondition, "VAULT_API_OFF",
		"the Vault-compatible API is off: an operator can turn it on with `hexrd settings set vault_api true`"),
	fsmpb.Reason_REASON_NO_VAULT_CLASS: refusal.New(codes.PermissionDenied, "WRONG_CLASS", "only agents and provisioners can use Vault tokens"),
	fsmpb.Reason_REASON_TOKEN_CHAIN:    invalid("this token descends from too many other tokens to create another: log in again"),

	fsmpb.Reason_REASON_BROKERED_OBJECT:   invalid("value: a hidden secret is a single value, not an object of fields. With a Vault client, write only the field `value`"),
	fsmpb.Reason_REASON_NEEDS_PRIVATE_KEY: invalid("value: this secret's binding is for a GitHub App, so it needs the app's private key in PEM. " + rebind),
	fsmpb.Reason_REASON_NEEDS_GRANT: invalid("value: this secret's binding is for an OAuth grant with a refresh token: run `hexrd connect` to get one. " +
		"To replace only its client secret, use `hexrd put PATH --client-secret-file FILE`. " + rebind),
	fsmpb.Reason_REASON_NEEDS_PASSWORD: invalid("value: a PostgreSQL password must be one line of 1 byte to 8 KiB, and not a `hexrd run` placeholder"),
	fsmpb.Reason_REASON_NEEDS_EXCHANGE: invalid("value: this is a private key or an OAuth grant, and its binding would send it as an API key. " +
		"Use `hexrd put --broker github --app` or `hexrd connect`, or `hexrd put --broker none` to let agents read it directly"),
	fsmpb.Reason_REASON_ROLE_WITH_EXCHANGE: invalid("role: this path's binding has a token exchange, which a cloud role cannot use: choose another path, or destroy that secret first"),
	fsmpb.Reason_REASON_NOT_RENEWABLE:      invalid("this secret is not an OAuth grant, so a broker cannot renew it"),
	fsmpb.Reason_REASON_NOT_ROTATABLE:      invalid("this secret is an OAuth grant, which brokers renew: replace it with `hexrd connect`"),
	fsmpb.Reason_REASON_NO_GRANT:           invalid("this secret is not an OAuth grant with a refresh token. If its value is a client secret, put the new one as the value"),

	fsmpb.Reason_REASON_OWN_SCOPES_ONLY: errDenied.With("only provisioners and operators can list all scopes: `hexrd list` shows an agent's own"),
	fsmpb.Reason_REASON_SCOPES_NOT_INDEXED: refusal.NotYet.With(
		"the cluster is still indexing the secrets from before its upgrade, so the list would be incomplete: retry in a minute"),

	fsmpb.Reason_REASON_NO_EARLIER_VERSION: errNotFound.With("this secret has no such earlier version: `hexrd versions` lists those that are kept"),
	fsmpb.Reason_REASON_BINDING_CHANGED: refusal.New(codes.FailedPrecondition, "BINDING_CHANGED",
		"that version's binding is unknown or allows more than today's, so nothing was changed. "+
			"If the binding has changed, put any value with the earlier binding, "+
			"then use `hexrd rollback --version`. A version that was readable, or was replaced before feature level 2, must be put again"),
	fsmpb.Reason_REASON_ROLLBACK_OF_GRANT: invalid("this secret is an OAuth grant, and a provider may revoke it if it sees an earlier refresh token: replace it with `hexrd connect`"),

	fsmpb.Reason_REASON_COPY_ACROSS_TENANTS: errDenied.With("a copy must stay in its tenant: ask a provisioner of the other tenant to store the value with `hexrd put`"),
	fsmpb.Reason_REASON_NO_SOURCE: errNotFound.With("this scope has no such secret, or it is deleted, destroyed or expired. " +
		"A copy looks only in the scope that it names: `hexrd list --all-scopes --deleted --tenant TENANT` shows the others"),
	fsmpb.Reason_REASON_COPY_OF_GRANT: invalid("this secret is an OAuth grant, and a provider may revoke it if two copies use one refresh token: " +
		"run `hexrd connect` for the destination"),
	fsmpb.Reason_REASON_COPY_OF_ROLE: invalid("this secret is a cloud role, and the cloud must be told which agents to trust: " +
		"run `hexrd cloud put` for the destination"),
	fsmpb.Reason_REASON_COPY_OF_CANARY: invalid("this secret is a canary: store a new one at the destination with `hexrd put --canary`"),
	fsmpb.Reason_REASON_COPY_TOO_LARGE: refusal.New(codes.InvalidArgument, "VALUE_TOO_LARGE",
		"the value is larger than the cluster's present limit: raise that with `hexrd settings set value_max_bytes`"),
	fsmpb.Reason_REASON_DESTINATION_EXISTS: refusal.New(codes.Aborted, "DESTINATION_EXISTS",
		"the destination has a secret, a deleted secret or a leftover binding, and a copy replaces nothing: choose another path, or destroy that first"),
	fsmpb.Reason_REASON_SHADOWS_HIDDEN: refusal.New(codes.FailedPrecondition, "SHADOWS_HIDDEN",
		"this secret is readable, and agents would get its copy instead of the hidden key at that path in a broader scope: choose another path"),
	fsmpb.Reason_REASON_CHANGED_MEANWHILE: errConflict.With("the source or the destination changed during the copy, so nothing was copied: try again"),

	fsmpb.Reason_REASON_BROKER_TOO_OLD: refusal.New(codes.FailedPrecondition, "BROKER_TOO_OLD",
		"this broker would ignore an option of the secret's binding (--path, --also-bearer, sslrootcert or require_auth): upgrade the broker"),

	// Brokers would turn ResourceExhausted into a 429, which services' clients retry.
	fsmpb.Reason_REASON_LIMIT_REACHED: refusal.New(codes.PermissionDenied, "LIMIT_REACHED",
		"this agent has reached the key's cap: wait until the window ends, or ask a provisioner to raise the cap with `hexrd limit`"),
	fsmpb.Reason_REASON_READ_ONLY: refusal.New(codes.PermissionDenied, "READ_ONLY",
		"this key is read-only: it allows GET, HEAD and git's fetch, but no push and no GraphQL, which much of `gh` uses. "+
			"A provisioner can lift that with `hexrd limit PATH --read-only=false`"),
	fsmpb.Reason_REASON_NOT_BROKERED: refusal.New(codes.FailedPrecondition, "NOT_BROKERED",
		"agents can use this secret without a broker, so no limit would hold: first hide it with `hexrd put PATH --broker SERVICE`"),
	fsmpb.Reason_REASON_LOSES_LIMIT: refusal.New(codes.FailedPrecondition, "HAS_LIMIT",
		"this key has a limit, which would not hold if agents could read it: first run `hexrd limit PATH --lift`"),
	fsmpb.Reason_REASON_NO_READ_ONLY: invalid("only a key for GitHub or GitLab can be made read-only, because other services may read by POST or write by GET. " +
		"To choose the methods yourself, store the key again with `hexrd put PATH --broker custom --to URL --methods GET,HEAD` " +
		"(that needs the key: see docs/leaving.md)"),

	fsmpb.Reason_REASON_OLD_CHECKPOINT: refusal.New(codes.Aborted, "OLD_CHECKPOINT",
		"the cluster already has a newer witnessed checkpoint: have the witnesses sign a new one"),
}
