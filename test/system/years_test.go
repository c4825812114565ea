package system

import (
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

const nodeMetrics = "curl -sS --unix-socket node1/data/admin.sock http://node/metrics"

// TestAnUntouchedClusterServesInYearFive takes the certificates and services from docs/machines.md.
func TestAnUntouchedClusterServesInYearFive(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	s, admin := newSite(t, "node1", "node2", "node3", "node4"), hexrdAs("admin")
	guide := func(text string) string { return fromManual(t, "machines.md", text) }
	withoutKMS, _, _ := strings.Cut(guide("cert init"), " --unseal")
	s.run(strings.Replace(withoutKMS, "node1,node2,node3", "node1=$node1,node2=$node2,node3=$node3", 1))
	for _, node := range []string{"node1", "node2", "node3"} {
		s.startNode(node)
	}
	s.run(guide("init --from ."))
	s.await(admin+"status", "can lose 1 more of 3")
	s.run("hexrd recovery create --config node1/hexrd.yaml | grep -m 3 ^hexrd-recovery-share >shares")
	s.run(guide("cert issue /hexr/$id") + "; mkdir backups audit")
	// The moved clock does not shorten the services' timers, so they get shorter intervals.
	s.start("backup", hexrdAs("backup")+"backup run --every 2s --to backups/")
	s.start("archive", hexrdAs("archive")+"audit archive --every 2s --to audit/")
	s.start("keysync", hexrdAs("keysync")+"oidc sync --every 2s")
	s.run(admin + "settings set audit_keep 90d") // as `hexrd install` does
	s.run("hexrd cert issue acme/bot --name bot; echo sk-1234 | " + hexrdAs("bot") + "put key")

	s.moveToDay(t, 400)
	s.run(guide("cert issue /hexr/node/node4") + " --host $node4")
	s.await(admin+"token create node4 >node4/join-token", "")
	s.startNode("node4")
	s.await(admin+"status", "can lose 1 more of 4")

	s.moveToDay(t, 1850)
	s.await("! "+hexrdAs("bot")+"get key", "expired")
	s.run("hexrd cert issue acme/bot --name fresh")
	for _, node := range []string{"node1", "node2", "node3", "node4"} {
		s.await(strings.Replace(hexrdAs("fresh"), "node1", node, 1)+"get key", "^sk-1234")
	}
	s.await(admin+"status | tee status && ! grep WARNING status", `can lose 1 more of 4.*\nbackup +\d+s old\narchive +\d+s old`)
	s.run("hexrd backup verify $(ls backups/*.backup | tail -n 1) --shares - <shares")
	logKey := "--log-key \"$(" + admin + "audit key)\""
	s.run("hexrd audit verify --archive audit/ " + logKey)
	s.await("hexrd audit query --archive audit/ --since 1d --operation get "+logKey, "acme/bot")
}

// TestTheFirstYearsEnd has certificates of one year, as 0.10.0 issued them by default.
func TestTheFirstYearsEnd(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	s, admin := newSite(t, "node1"), hexrdAs("admin")
	s.run(`hexrd cert init prod.example --nodes node1=$node1 --operator admin --ttl 365d; mkdir backups audit
		for id in backup/backup auditor/archive auditor/ship keysync/keysync broker/acme/broker provisioner/acme/deploy; do
			hexrd cert issue /hexr/$id --name ${id##*/} --ttl 365d
		done
		for role in main writer; do hexrd cert issue acme/bot/$role --name $role; done`)
	s.startNode("node1")
	s.run("hexrd init --from . && hexrd recovery create --config node1/hexrd.yaml && " + hexrdAs("deploy") + "whoami")
	s.start("backup", hexrdAs("backup")+"backup run --to backups/")
	s.start("archive", hexrdAs("archive")+"audit archive --every 10m --to audit/")
	s.start("ship", hexrdAs("ship")+"audit ship --to file:$PWD/rows --state shipped")
	s.start("keysync", hexrdAs("keysync")+"oidc sync")
	s.start("broker", hexrdAs("broker")+"broker --listen $PWD/broker.sock")
	s.start("run", "hexrd run --addr $node1 --identity main --identity writer -- sh -c 'echo started; exec sleep 1000'")
	s.await("cat run.log backup.log broker.log; test -s audit/checkpoint -a -s rows; ! grep -i expires *.log", "started.*is stored.*broker runs")

	s.moveToDay(t, 340)
	for _, service := range []string{"backup", "archive", "ship", "keysync", "broker"} {
		s.await("cat "+service+".log", "certificate expires soon.*/"+service+`","expires"`)
	}
	s.await("cat run.log", "main/cert.pem expires at .*writer/cert.pem expires at ")
	s.await(admin+"status", "the certificate of spiffe://prod.example/hexr/provisioner/acme/deploy expires")

	// The manual's steps clear each warning, and switch the cluster to long lifetimes.
	s.run(strings.Replace(fromManual(t, "plan.md", "cert renew"), "node2 node3 ", "", 1) + "; hexrd cert renew")
	useOnce := strings.Replace(fromManual(t, "operations.md", "hexrd whoami"), "node1:7443", "$node1", 1)
	for _, idle := range []string{"deploy", "admin", "backup", "archive", "ship", "keysync"} { // `hexrd install` would restart the services
		s.run(strings.ReplaceAll(useOnce, "admin/", idle+"/"))
	}
	s.await(nodeMetrics, "\nhexrd_certificates_expiring 0\n")
	s.moveToDay(t, 1000)
	s.await(admin+"status", "can lose 0 more of 1")
	s.await("! "+hexrdAs("main")+"list", "expired")
}

func TestTheCAsLastYear(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	s, admin := newSite(t, "node1"), hexrdAs("admin")
	s.run("hexrd cert init prod.example --nodes node1=$node1 --operator admin")
	s.startNode("node1")
	s.run("hexrd init --from .")
	const warning = "WARNING   the CA that signed the certificate of node1 expires"
	s.moveToDay(t, 3280)
	if status := s.await(admin+"status", "can lose"); strings.Contains(status, "WARNING") {
		t.Error(status)
	}
	s.moveToDay(t, 3290)
	s.await(admin+"status", warning)
	s.await(admin+"status -o json", `"ca_expires_at":"`)
	s.run(nodeMetrics + ` | awk '$1 == "hexrd_ca_expiry_seconds" { ca = $2 } $1 == "hexrd_svid_expiry_seconds" { own = $2 } END { exit !(ca > 0 && ca == own) }'`)

	s.moveToDay(t, 3630)
	s.await("! hexrd cert renew", "expire with the CA at .*: admin, node1. To replace the CA")
	s.await(admin+"status", "the certificate of node1 expires.*"+warning)

	// The old CA stays in the bundle for a while, and no longer counts.
	s.run("hexrd cert init --from . --dir new; cp new/ca.pem .; cp new/ca.pem node1; cp new/node1/*.pem node1; cp new/admin/*.pem admin")
	s.await(admin+"status | tee status && ! grep WARNING status", "can lose")
	s.moveToDay(t, 3700)
	s.await(admin+"status", "can lose")
}

func TestTheDevClusterOutlastsTenYears(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	s := newSite(t)
	defer func() { _ = s.command("hexrd dev stop").Run() }()
	s.run("echo PORT=80 | hexrd run --import /dev/stdin --as dev/app -- true")
	if status := s.run("hexrd status -o json"); strings.Contains(status, `"ca_expires_at":"`) {
		t.Errorf("this CA is not from hexrd cert: %s", status)
	}
	s.moveToDay(t, 4000)
	s.await("hexrd run -- printenv PORT", "80\n$")
	s.run("hexrd dev stop")
	s.moveToDay(t, 8000)
	s.await("hexrd run -- printenv PORT", "80\n$")
}
