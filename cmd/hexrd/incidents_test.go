package main

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/certpem"
	"github.com/hexrdev/hexrd/internal/oidctest"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestChecklistNamesEveryChangeOfAnAgent(t *testing.T) {
	filter := regexp.MustCompile(`grep -E '(.*)'`).FindStringSubmatch(checklist(t, "A compromised agent", 3))[1]
	a := &fsmpb.Access{}
	ops := a.ProtoReflect().Descriptor().Oneofs().ByName("op").Fields()
	for i := range ops.Len() {
		a.ProtoReflect().Mutable(ops.Get(i))
		op := fsm.OperationOf(a)
		if fsm.ReadOnly(a) || !slices.Contains(fsm.Callers(op), fsm.ClassAgent) {
			continue
		}
		if !regexp.MustCompile(filter).MatchString(" " + op.String() + " ") {
			t.Errorf("the checklist does not list %s", op)
		}
		if !strings.Contains(checklist(t, "Undo an agent's changes"), "`"+op.String()+"`") {
			t.Errorf("the checklist does not say how to undo %s", op)
		}
	}
}

func TestChecklistUndoesACompromisedAgent(t *testing.T) {
	testcluster.Long(t)
	o := startOnCall(t, "node1")
	agent, researcher, writer := o.holder("acme/crew", "main"), o.holder("acme/crew/researcher", "researcher"), o.holder("acme/crew/writer", "writer")
	o.run("for k in OPENAI_API_KEY SESSION_SECRET; do echo v | hexrd put $k --agent acme/crew; done")
	researcher.want("hexrd get OPENAI_API_KEY; hexrd get SESSION_SECRET; echo v | hexrd put notes --scope researcher", 0, "")
	writer.want("hexrd get notes", exit.Denied, "")
	agent.want("for k in overwritten rotated staged scheduled deleted revived destroyed; do echo good | hexrd put $k; done; hexrd delete revived", 0, "")

	changes := []struct{ path, plant, operation, advice, undone string }{
		{"overwritten", "echo planted | hexrd put $k", "put", "`put`, ", "hexrd get $k | grep good; ! hexrd get $k --version 2"},
		{"rotated", "echo planted | hexrd rotate $k", "rotate.commit", "`rotate.commit`", "hexrd get $k | grep good; ! hexrd get $k --version 2"},
		{"new", "echo planted | hexrd put $k", "put", "`put` of a new", "! hexrd get $k"},
		{"staged", "! echo planted | hexrd rotate $k --verify 'exit 75'", "rotate.stage", "`rotate.stage`", "! hexrd versions $k | grep pending"},
		{"scheduled", "hexrd rotate $k --every 999d", "rotate.schedule", "`rotate.schedule`", "hexrd describe $k | grep 'every 90d'"},
		{"deleted", "hexrd delete $k", "delete", "`delete`", "hexrd get $k | grep good"},
		{"revived", "hexrd undelete $k", "undelete", "`undelete`", "! hexrd get $k"},
		{"destroyed", "hexrd destroy $k --all", "destroy", "`destroy`", "hexrd get $k | grep good"},
		{"wanted", "hexrd request create $k --reason please", "request.create", "`request.create`", "! hexrd request list | grep $k"},
	}
	for _, c := range changes {
		agent.want("k="+c.path+"; "+c.plant, 0, "")
		if agent.command("k="+c.path+"; "+c.undone).Run() == nil {
			t.Fatalf("%s left nothing to undo", c.plant)
		}
	}
	screen := o.follow(checklist(t, "A compromised agent", 1, 3))
	request := strings.TrimSpace(o.run("hexrd request list 2>&1 | awk '/wanted/ {print $1}'"))
	for _, c := range changes {
		if !regexp.MustCompile(" " + c.operation + " +" + c.path + " ").MatchString(screen) {
			t.Errorf("the checklist misses the %s of %s", c.operation, c.path)
		}
		advice := regexp.MustCompile(c.advice + ".*").FindString(checklist(t, "Undo an agent's changes"))
		fill := strings.NewReplacer("PATH", c.path+" --agent acme/crew", "GOOD", "1", "PLANTED", "2", "ID", request)
		for _, command := range regexp.MustCompile("hexrd [^`]+").FindAllString(advice, -1) {
			o.run("echo good | " + fill.Replace(command))
		}
	}
	o.follow(checklist(t, "A compromised agent", 7))
	for _, c := range changes {
		agent.want("k="+c.path+"; "+c.undone, 0, "")
	}
}

// pod returns a shell whose certificate has an ID as from SPIRE, which `hexrd cert list` does not know.
func (o *onCall) pod(path string) laptop {
	dir := o.t.TempDir()
	ca, badCA := tls.LoadX509KeyPair(o.home+"/ca.pem", o.home+"/ca.key")
	own, badOwn := tls.LoadX509KeyPair(o.home+"/oncall/cert.pem", o.home+"/oncall/key.pem")
	if badCA != nil || badOwn != nil {
		o.t.Fatal(badCA, badOwn)
	}
	own.Leaf.URIs = testcluster.URIs("spiffe://prod.example" + path)
	der, err := x509.CreateCertificate(rand.Reader, own.Leaf, ca.Leaf, own.Leaf.PublicKey, ca.PrivateKey)
	if err := errors.Join(err, os.WriteFile(dir+"/cert.pem", certpem.Encode(der), 0o600), os.Link(o.home+"/oncall/key.pem", dir+"/key.pem")); err != nil {
		o.t.Fatal(err)
	}
	return o.holderOf(dir)
}

func TestChecklistFindsAColleaguesPod(t *testing.T) {
	testcluster.Long(t)
	o := startOnCall(t, "node1")
	sso := oidctest.Serve(t.TempDir(), "app")
	t.Cleanup(sso.Close)
	sso.SignInAs(oidctest.Person("ann@acme.com"))
	o.run("echo '" + string(sso.JWKS()) + "' | ssh root@node1 hexrd oidc add sso --kind people --client-id app --email-domain acme.com --jwks - --issuer " + sso.URL)
	o.run("hexrd user add ann@acme.com --operator --provisioner acme")
	ann, pod := laptop{t, o.home, slices.Concat(o.env, sso.Env, []string{"HOME=" + t.TempDir()})}, o.pod("/ns/ann/sa/debug")
	ann.want(firstLogin+"; hexrd identity add /ns/ann/sa/debug --tenant acme --agent crew; hexrd token create node9", 0, "")
	ann.want("echo known | hexrd put SESSION_SECRET --agent acme/crew", 0, "")

	o.follow(checklist(t, "A colleague leaves", 1))
	pod.want("hexrd get SESSION_SECRET; echo v | hexrd put planted", 0, "known")
	if screen := o.follow(checklist(t, "A colleague leaves", 2)); !strings.Contains(screen, "/ns/ann/sa/debug") || !strings.Contains(screen, "node9") {
		t.Error("the checklist misses her rule or her token")
	}
	if screen := o.follow(checklist(t, "A colleague leaves", 3, 4)); !strings.Contains(screen, "planted") {
		t.Error("the checklist misses what her pod changed")
	}
	pod.want("hexrd get SESSION_SECRET", exit.Denied, "UNKNOWN_IDENTITY")
}

func TestChecklistClosesATenant(t *testing.T) {
	testcluster.Long(t)
	o := startOnCall(t, "node1")
	o.run("hexrd identity add /ns/acme/sa/ci --provisioner acme/ci; hexrd identity add /ns/acme/sa/review --auditor acme/review")
	ci, agent, neighbor := o.pod("/ns/acme/sa/ci"), o.holder("acme/crew/writer", "writer"), o.holder("acme2/crew", "neighbor")
	callers := []laptop{ci, agent, o.pod("/ns/acme/sa/review"), o.holder("/hexr/broker/acme/apps", "broker"), o.holderOf("oncall")}
	o.run("hexrd cert issue /hexr/provisioner/acme/deploy --name deploy; mkdir given; mv deploy given") // so `cert list` misses it
	callers = append(callers, o.holderOf("given/deploy"))
	o.holderOf("given/deploy").want("hexrd list --tenant acme", 0, "")
	ci.want("echo v | hexrd put SESSION_SECRET --agent acme/crew; echo sk-1234567890 | hexrd put OPENAI_API_KEY --tenant acme --broker openai", 0, "")
	agent.want("echo v | hexrd put --scope writer -- --help; for k in deleted spare; do echo v | hexrd put $k; done; hexrd delete deleted", 0, "")
	neighbor.want("echo kept | hexrd put SESSION_SECRET", 0, "")

	o.follow(checklist(t, "A closed tenant", 1))
	ci.want("hexrd destroy spare --all --agent acme/crew", 0, "destroyed")
	if screen := o.follow(checklist(t, "A closed tenant", 2, 3)); strings.Count(screen, ": destroyed") != 4 {
		t.Error("the checklist did not destroy four secrets")
	}
	for _, caller := range callers {
		caller.want("hexrd whoami", exit.Denied, "BLOCKED")
	}
	o.holderOf("admin").want("hexrd list --tenant acme --all-scopes --deleted -o json", 0, "^$")
	neighbor.want("hexrd get SESSION_SECRET", 0, "kept")
	o.want("hexrd block agent/acme --issued-before now -o json 2>&1 >out", 0, "only the agents of acme")
	o.want("! hexrd block acme/crew 2>&1 | grep 'only the agents'", 0, "")
}

// TestChecklistErasesValues plants a MiB of random bytes. However they are encrypted, files with far less content can't hold them.
func TestChecklistErasesValues(t *testing.T) {
	testcluster.Long(t)
	const heading, size = "Erase destroyed values", 1 << 20
	nodes := []string{"node1", "node2", "node3"}
	o := startOnCall(t, nodes...)
	holdsValue := func(path string) bool { return contentBytes(t, filepath.Join(o.home, path)) > size/2 }
	o.until("hexrd status | grep 'can lose 1 more of 3'")
	for i, share := range testcluster.Shares(o.run("ssh root@node1 hexrd recovery create"))[:3] {
		o.run("echo '" + share + "' >share" + "123"[i:i+1])
	}
	neighbor := o.holder("other/crew", "neighbor")
	neighbor.want("echo kept | hexrd put k", 0, "")
	o.run("hexrd settings set value_max_bytes 1048576; head -c 1048576 /dev/urandom >value; hexrd put SESSION_SECRET --tenant acme --file value")
	o.run("hexrd backup create --to earlier.backup")
	o.follow(checklist(t, "A closed tenant", 3))
	for _, node := range nodes { // the minute of the first step
		testcluster.Until(t, node+" to compact its store", func() bool { return !holdsValue(node + "/data/store") })
	}

	for _, node := range nodes {
		if !holdsValue(node + "/data/raft") {
			t.Fatalf("the log of %s has nothing to erase", node)
		}
		o.follow(strings.ReplaceAll(checklist(t, heading, 1, 2), "node1", node))
	}
	o.follow(checklist(t, heading, 4))
	for path, want := range map[string]bool{"node1": false, "node2": false, "node3": false, "erased.backup": false, "earlier.backup": true} {
		if holdsValue(path) != want {
			t.Errorf("%s holds the value: %t", path, !want)
		}
	}
	neighbor.want("hexrd get k", 0, "kept")
}

// contentBytes counts the bytes under a path, without the zeros of preallocated files.
func contentBytes(t *testing.T, root string) (n int) {
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() {
			var data []byte
			data, err = os.ReadFile(path)
			n += len(data) - bytes.Count(data, []byte{0})
		}
		if path != root && errors.Is(err, fs.ErrNotExist) { // a running node deletes files
			return nil
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func TestChecklistFindsThatASharedRoleIsRevoked(t *testing.T) {
	testcluster.Long(t)
	o := startOnCall(t, "node1")
	step := checklist(t, "A stolen node", 1)
	o.roleRevoked.Store(true)
	o.holder("acme/crew", "main").want("echo served | hexrd put k; hexrd get k", 0, "served")
	o.want("! "+inPlace(typed.FindStringSubmatch(step)[1]), 0, "AccessDenied")
	o.roleRevoked.Store(false)
	o.follow(step)
}
