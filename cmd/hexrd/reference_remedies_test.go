package main

import "testing"

// remedies gives each reason code the section of the manual that says what to do about it. Links are relative to docs,
// and sdk/python/tests/test_manual.py checks that they resolve.
var remedies = []struct {
	link    string
	reasons []string
}{
	{"troubleshooting.md#a-key-or-variable-is-missing", []string{"BROKERED", "DESTROYED", "NOT_FOUND", "SECRET_GONE"}},
	{"troubleshooting.md#the-broker-refuses-a-request", []string{
		"BAD_AGENT_TOKEN", "BROKER_TOO_OLD", "COMPRESSED", "HOST", "METHOD", "NO_AGENT", "NO_BROKER",
		"NO_PLACEHOLDER", "OTHER_AUTHORIZATION", "OTHER_HOST", "OTHER_SECRET", "OTHER_SERVICE", "RANGE",
		"TWO_SECRETS", "UNBOUND", "UPSTREAM", "WRONG_KEY",
	}},
	{"troubleshooting.md#postgresql-refuses-a-connection", []string{
		"CERTIFICATE", "DATABASE_LOGIN", "NO_SCRAM", "NO_TLS", "PROTOCOL", "REPLICATION",
	}},
	{"troubleshooting.md#the-broker-cannot-get-an-oauth-token", []string{"EXCHANGE", "RECONNECT"}},
	{"troubleshooting.md#hexrd-refuses-the-caller", []string{
		"BAD_ID_TOKEN", "BLOCKED", "DENIED", "ISSUER_REMOVED", "LOGIN_ENDED", "NO_IDENTITY", "NO_ID_TOKEN",
		"NO_TOKEN", "SVID_EXPIRED", "UNKNOWN_IDENTITY", "WRONG_CLASS",
	}},
	{"troubleshooting.md#a-call-fails-for-a-moment", []string{
		"CANCELED", "CONFIGURATION_NOT_CHANGED", "CONTENDED", "DEADLINE", "IDENTITY_CHANGED", "LEADS", "NOT_YET",
		"OUTCOME_UNKNOWN", "STALE", "STOPPING", "UNAVAILABLE", "VALUE_NOT_SENT",
	}},
	{"troubleshooting.md#the-message-says-what-to-change", []string{
		"BATCH_TOO_LARGE", "BODY", "CLOUD_ROLE", "DESTINATION_EXISTS", "HAS_CLUSTER", "HAS_LIMIT", "HAS_SECRET",
		"INVALID_ARGUMENT", "JOINS_CLUSTER", "METHOD_NOT_ALLOWED", "NOT_BROKERED", "NO_CLOUD_ROLE", "OLD_CHECKPOINT",
		"OTHER_HISTORY", "REQUEST_ID_REUSED", "REQUEST_NOT_OPEN", "RESTORING", "ROWS_REMOVED", "SHADOWED",
		"SHADOWS_HIDDEN", "SUBJECT_TOO_LONG", "TWO_IDENTITIES", "URL", "VERSION_CONFLICT",
	}},
	{"troubleshooting.md#a-cluster-has-a-problem", []string{
		"CLOSED", "CORRUPT", "INTERNAL", "INVALID_PROPOSAL", "KEY_MISSING", "MEMBERS_CHANGED", "NOT_HANDED_OVER",
		"NOT_REACHED", "NO_CLUSTER", "NO_LEADER", "NO_MAJORITY", "NO_QUORUM_LEFT", "RATE_LIMITED",
		"TOO_MANY_IN_FLIGHT", "TOO_MANY_KEYS", "TOO_MANY_STREAMS", "UNKNOWN_METHOD", "WRONG_CLUSTER",
	}},
	{"troubleshooting.md#a-node-exits", []string{"NOT_MEMBER", "OTHER_COPY"}},
	{"troubleshooting.md#the-cluster-is-overloaded", []string{"OVERLOADED", "SHEDDING"}},

	{"api.md#authentication", []string{"BAD_TOKEN", "JWT_SVID_NOT_FOR_THIS_CLASS", "JWT_SVID_OFF"}},
	{"api.md#limits", []string{"BODY_TOO_LARGE", "QUOTA", "VALUE_TOO_LARGE"}},
	{"api.md#watch", []string{"SLOW_CONSUMER"}},
	{"audit.md#witnesses", []string{"NO_WITNESSES"}},
	{"broker-operations.md#for-laptops-and-ci-jobs", []string{"TOO_MANY_STRANGERS", "WRONG_BROKER"}},
	{"broker.md#hide-an-internal-apis-key", []string{"PRIVATE_ADDRESS"}},
	{"broker.md#keys-in-paths-two-headers-or-a-fixed-form", []string{"STALE_PLACEHOLDER"}},
	{"broker.md#programs-without-a-base-url-setting", []string{"NO_LEAD"}},
	{"broker.md#requests-that-need-two-keys", []string{"PLACE_CONFLICT", "TOO_MANY_SECRETS", "TWO_ROLES"}},
	{"broker.md#undoing-a-put", []string{"BINDING_CHANGED"}},
	{"disaster-recovery.md#an-old-node-comes-back", []string{"NEWER_EPOCH", "OTHER_EPOCH"}},
	{"disaster-recovery.md#create-a-recovery-key", []string{"KMS_FAILED", "NO_RECOVERY_KEY"}},
	{"identities.md#removing-a-rule", []string{"PATTERN_FITS"}},
	{"keys.md#cap-a-key", []string{"LIMIT_REACHED"}},
	{"keys.md#read-only-keys", []string{"READ_ONLY"}},
	{"login.md#key-sync", []string{"UNKNOWN_ISSUER_KEY"}},
	{"operations.md#free-a-full-disk", []string{"DISK_LOW"}},
	{"operations.md#rotating-keys", []string{"KEY_NOT_READY", "ROTATION_PENDING"}},
	{"operations.md#tokens-for-clouds", []string{"NO_ISSUER"}},
	{"python-reference.md#several-identities-in-one-process", []string{"NO_ROLE"}},
	{"rotation.md#when-a-rotation-fails", []string{"ROTATION_LOST", "ROTATION_UNDER_WAY"}},
	{"upgrading.md#feature-levels", []string{"UPGRADE_NEEDED"}},
	{"vault.md#logins", []string{"BAD_VAULT_TOKEN"}},
	{"vault.md#try-it", []string{"VAULT_API_OFF"}},
}

// remedyLinks returns the link of each reason code in remedies.
func remedyLinks(t *testing.T) map[string]string {
	links := map[string]string{}
	for _, remedy := range remedies {
		for _, reason := range remedy.reasons {
			if links[reason] != "" {
				t.Errorf("%s is in remedies twice", reason)
			}
			links[reason] = remedy.link
		}
	}
	return links
}
