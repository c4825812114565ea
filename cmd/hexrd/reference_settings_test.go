package main

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/api/ratelimit"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/settings"
)

const settingsIntro = `# Cluster settings

These settings apply to the whole cluster. An operator changes them without a restart, and the audit log records each change:

    hexrd settings get
    hexrd settings set undelete_window 7d

Give a size as a number of bytes, and a duration with a unit, as in 30s, 15m, 12h or 90d.
A node's own configuration, such as its addresses and unsealers, is in [the flags of its command](commands.md#hexrd-start).

| setting | default | range | meaning |
|---|---|---|---|
`

// settingMeanings is in the order of the page. The defaults and ranges come from the code.
var settingMeanings = []struct{ name, meaning string }{
	{"undelete_window", "How long `hexrd undelete` can restore a deleted secret. **The cluster then destroys all its versions.** " +
		"A put at the same path destroys them at once. A change applies only to later deletions."},
	{"versions_kept", "How many versions a secret keeps. A further version destroys the oldest."},
	{"value_max_bytes", "The size of the largest value."},
	{"changes_kept", "How many changes each scope keeps, so that [a watch](api.md#watch) can resume."},

	{"agent_secrets_max", "How many secrets an agent and its roles can have. A provisioner's put may exceed this."},
	{"agent_bytes_max", "The total size of those secrets' versions. A provisioner's put may exceed this."},
	{"tenant_secrets_max", "How many secrets a tenant can have, including those of its agents."},
	{"tenant_bytes_max", "The total size of those secrets' versions."},

	{"rate_per_second", "How many [accesses](api.md#how-calls-are-counted) one SPIFFE ID can make each second at each node. An agent's replicas share this limit and the next three."},
	{"rate_burst", "How many accesses one SPIFFE ID can make in a burst at each node."},
	{"in_flight_max", "How many accesses one SPIFFE ID can have in progress at each node. Until you set it, a busy node [allows fewer](api.md#limits)."},
	{"streams_max", "How many streams, such as watches, one SPIFFE ID can have open at each node. Until you set it, a busy node allows fewer."},

	{"audit_keep", "The age at which nodes delete audit rows, if those are [archived](audit.md#archive-retention-proofs). With 0s, nodes keep all rows. Installing a new cluster's archiver sets 90d."},
	{"audit_scan_max", "How many rows a node scans for one page of an audit query."},
	{"audit_witnesses", "The policy that names the [witnesses](audit.md#witnesses) of the audit log."},

	{"join_without_token", "Whether a node's SVID is enough to join the cluster and get its keyring. With SPIRE, the Helm chart turns this on."},
	{"jwt_svid", "Whether agents can [call nodes with a JWT-SVID](api.md#authentication). Brokers work without it."},
	{"vault_api", "Whether nodes serve [Vault's KV API](vault.md)."},
	{"vault_mounts", "Further names for Vault's mount `secret`, separated by commas."},
	{"vault_token_ttl", "The longest lifetime of a Vault token. With 0s, it is the maximum of this range."},

	{"issuer", "The HTTPS URL at which you publish the keys that verify [tokens for clouds](operations.md#tokens-for-clouds). Without it, the cluster issues none."},
	{"rewrap_per_second", "How many versions the cluster rewraps each second during a [key rotation](operations.md#rotating-keys)."},
}

func settingsPage(t *testing.T) string {
	defaults := settings.Texts(ratelimit.WithDefaults(&fsmpb.Settings{}))
	var rows strings.Builder
	for _, s := range settingMeanings {
		value, exists := defaults[s.name]
		if !exists {
			t.Errorf("remove %s from settingMeanings", s.name)
		}
		delete(defaults, s.name)
		fmt.Fprintf(&rows, "| `%s` | %s | %s | %s |\n", s.name, readableSetting(s.name, value), settingRange(s.name), s.meaning)
	}
	for name := range defaults {
		t.Errorf("add %s to settingMeanings", name)
	}
	return settingsIntro + rows.String()
}

var statedRange = regexp.MustCompile(`from (\w+) to (\w+)`)

// settingRange reads the bounds of a number or duration from the refusal of a value outside them. Other settings have none.
func settingRange(name string) string {
	bounds := statedRange.FindStringSubmatch(fmt.Sprint(settings.Check(name, "-1")))
	if bounds == nil {
		return ""
	}
	return readableSetting(name, bounds[1]) + " to " + readableSetting(name, bounds[2])
}

// readableSetting shows a size or duration in a unit that suits it.
func readableSetting(name, value string) string {
	if value == "" {
		return "empty"
	}
	if size, err := strconv.ParseUint(value, 10, 64); err == nil && strings.Contains(name, "bytes") {
		units := []string{"B", "KiB", "MiB", "GiB", "TiB"}
		for size >= 1024 && size%1024 == 0 {
			size, units = size/1024, units[1:]
		}
		return fmt.Sprintf("%d %s", size, units[0])
	}
	const day = 24 * time.Hour
	if d, _ := time.ParseDuration(value); d > day && d%day == 0 {
		return fmt.Sprintf("%dd", d/day)
	}
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(value)
}
