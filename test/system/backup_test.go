package system

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testpace"
)

// drill is a cluster that is backed up while agents write, and restored at other addresses.
type drill struct {
	*testcluster.Processes
	script
	dir    string
	shares string // the file with the recovery shares
}

func newDrill(t *testing.T, c *testcluster.Processes) drill {
	return drill{Processes: c, script: newScript(t, c.Dir), dir: t.TempDir()}
}

func (d drill) file(name string, lines []string) string {
	d.t.Helper()
	name = filepath.Join(d.dir, name)
	if err := os.WriteFile(name, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		d.t.Fatal(err)
	}
	return name
}

// TestDrill backs up a cluster under load, and restores it at other addresses while the first one runs. Every
// secret and every audit row is compared. `make drill` does it with many more.
func TestDrill(t *testing.T) {
	testcluster.Long(t)
	t.Parallel()
	const oper = "/hexr/operator/ann"
	d := newDrill(t, startCluster(t))
	file := filepath.Join(d.dir, "cluster.backup")
	d.says(oper, exitPrecondition, "hexrd recovery create", "backup", "create", "--to", file)
	shares := testcluster.Shares(d.run(oper, 0, "recovery", "create", "--admin-socket", d.Nodes(t.Context())[0].Admin).output())
	d.shares = d.file("shares", shares[1:4])

	load := startWriters(t, d.Client("acme/bot"), count(t, 300))
	before := load.written()
	d.run(oper, 0, "backup", "create", "--to", file)
	load.stop()
	after := load.written()
	if out := d.run(oper, 0, "status").output(); !strings.Contains(out, " old\n") {
		t.Errorf("status tells nothing of the backup: %s", out)
	}
	var held struct {
		Secrets    int    `json:"secrets"`
		AuditRows  uint64 `json:"audit_rows"`
		SignedRows uint64 `json:"signed_rows"`
		AuditKey   string `json:"audit_key"`
	}
	if err := json.Unmarshal([]byte(d.run(oper, 0, "backup", "verify", file, "--shares", d.shares, "-o", "json").output()), &held); err != nil {
		t.Fatal(err)
	}
	if held.Secrets < len(before) || held.SignedRows == 0 || held.AuditRows < held.SignedRows {
		t.Errorf("%d secrets were there, and the backup holds %+v", len(before), held)
	}
	if key := d.run(oper, 0, "audit", "key").output(); key != held.AuditKey+"\n" {
		t.Errorf("the cluster's audit key is %s, and the backup's %s", key, held.AuditKey)
	}

	addr := testcluster.FreeAddress(t)
	data, key := filepath.Join(d.dir, "r1"), "file:"+filepath.Join(d.dir, "r1.key")
	restore := []string{"restore", file, "--data-dir", data, "--unseal", key, "--bind", addr, "--shares"}
	d.says("/hexr/node/r1", exitFailed, "at least 3", append(restore, d.file("two", shares[:2]))...)
	d.run("/hexr/node/r1", 0, append(restore, d.shares)...)
	d.says("/hexr/node/r1", exitFailed, "is not empty", append(restore, d.shares)...)
	w, err := d.Serve(t.Context(), "/hexr/node/r1")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = w.Close() }()
	cmd, log := withSocket(t, t.Context(), w, "start", "--data-dir", data, "--unseal", key, "--bind", addr)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer stopNode(t, cmd, log)

	testcluster.Open(t, d.Client(oper, addr))
	reader := d.Client("acme/bot", addr)
	for path, least := range before {
		s, err := reader.Get(t.Context(), path)
		if err != nil || s.Version < least || s.Version > after[path] || s.Text() != valueOf(path, s.Version) {
			t.Fatalf("%s was between versions %d and %d, and is restored as %d: %v", path, least, after[path], s.Version, err)
		}
	}
	was, is := d.rows("/hexr/auditor/ben"), d.rows("/hexr/auditor/ben", addr)
	for i := range held.AuditRows {
		if !bytes.Equal(was[i], is[i]) {
			t.Fatalf("audit row %d is not what it was", i)
		}
	}
	row, err := audit.DecodeRow(is[held.AuditRows])
	if err != nil || row.Operation != audit.OpRecover || !strings.HasPrefix(row.Detail, "restored from the backup of ") {
		t.Errorf("the audit goes on with %v %q: %v", row.Operation, row.Detail, err)
	}
	if out := d.run(oper, 0, "status", "--addr", addr).output(); !strings.Contains(out, " old\n") {
		t.Errorf("status knows nothing of the backup that was restored: %s", out)
	}
	d.join("r2", addr)
	t.Logf("%d secrets and %d audit rows are restored as they were", len(before), held.AuditRows)
}

// rows is the whole audit, verified against the nodes' roots.
func (d drill) rows(id string, addrs ...string) (rows [][]byte) {
	d.t.Helper()
	var verifier *audit.Verifier
	err := d.Client(id, addrs...).AuditVerify(d.t.Context(), nil, func(h *hexrv1.VerifyHeader) error {
		rows, verifier = nil, audit.NewVerifier(audit.NewTree())
		for _, r := range h.GetRoots() {
			if len(r.GetRoot()) == 32 {
				verifier.Expect(r.GetNode(), r.GetSize(), [32]byte(r.GetRoot()))
			}
		}
		return nil
	}, func(row []byte) error {
		rows = append(rows, bytes.Clone(row))
		return verifier.Add(row)
	})
	if err == nil {
		_, err = verifier.Finish()
	}
	if err != nil {
		d.t.Fatal(err)
	}
	return rows
}

// join adds a node to the restored cluster.
func (d drill) join(id, to string) {
	d.t.Helper()
	op := d.Client("/hexr/operator/ann", to)
	token, err := op.CreateToken(d.t.Context(), id, time.Hour)
	if err != nil {
		d.t.Fatal(err)
	}
	file := filepath.Join(d.dir, id+".token")
	if err := os.WriteFile(file, []byte(token.GetToken()), 0o600); err != nil {
		d.t.Fatal(err)
	}
	w, err := d.Serve(d.t.Context(), "/hexr/node/"+id)
	if err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() { _ = w.Close() })
	cmd, log := withSocket(d.t, d.t.Context(), w, "start", "--data-dir", filepath.Join(d.dir, id), "--unseal", "file:"+filepath.Join(d.dir, id+".key"),
		"--bind", testcluster.FreeAddress(d.t), "--join", to, "--token-file", file)
	if err := cmd.Start(); err != nil {
		d.t.Fatal(err)
	}
	defer stopNode(d.t, cmd, log)
	testcluster.Until(d.t, id+" to vote", func() bool {
		m, err := op.Members(d.t.Context())
		return err == nil && m.GetVoters() == 2 && len(m.GetMembers()) == 2
	})
}

// writers put versions of many secrets until they are stopped.
type writers struct {
	mu     sync.Mutex
	latest map[string]uint64 // that was acknowledged
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

func valueOf(path string, version uint64) string { return fmt.Sprintf("%s at %d", path, version) }

// startWriters returns once each secret has a version.
func startWriters(t *testing.T, c *client.Client, secrets int) *writers {
	t.Helper()
	const at = 4
	w := &writers{latest: map[string]uint64{}}
	ctx, cancel := context.WithCancel(t.Context())
	w.cancel = cancel
	t.Cleanup(w.stop)
	for i := range at {
		w.wg.Go(func() {
			for version := uint64(1); ; version++ {
				for n := i; n < secrets; n += at {
					if ctx.Err() != nil {
						return
					}
					path := fmt.Sprintf("drill/%d", n)
					if _, err := c.Put(t.Context(), path, []byte(valueOf(path, version)), client.PutOptions{}); err != nil {
						t.Error(err)
						return
					}
					w.mu.Lock()
					w.latest[path] = version
					w.mu.Unlock()
				}
			}
		})
	}
	testcluster.Until(t, "all secrets", func() bool { return len(w.written()) == secrets })
	return w
}

func (w *writers) written() map[string]uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	out := make(map[string]uint64, len(w.latest))
	for path, version := range w.latest {
		out[path] = version
	}
	return out
}

func (w *writers) stop() {
	w.cancel()
	w.wg.Wait()
}

// TestBackupsOfAnotherUser: the service keeps its backups where the node's user can't look. That must not read as "there are none".
func TestBackupsOfAnotherUser(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "hx")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	program, closed := filepath.Join(dir, "hexrd"), filepath.Join(dir, "backups")
	if err := errors.Join(os.Chmod(dir, 0o755), copyProgram(binary(t), program), os.Mkdir(closed, 0)); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, "backup", "verify", closed+"/", "--unseal", "file:/none")
	cmd.SysProcAttr = as(nodeUser)
	if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "cannot read the directory") {
		t.Errorf("%v: %s", err, out)
	}
}

// TestBackupClockAhead: a machine whose clock is ahead of the cluster's waits between backups too. New ones would push out all others.
func TestBackupClockAhead(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	const oper = "/hexr/operator/ann"
	clock := filepath.Join(t.TempDir(), "clock")
	if err := os.WriteFile(clock, []byte("-2m"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, _ := startFaulty(t, "HEXRD_FAULT_CLOCK="+clock)
	d := newDrill(t, c)
	d.run(oper, 0, "recovery", "create", "--admin-socket", d.Nodes(t.Context())[0].Admin)
	operator, err := d.Serve(t.Context(), oper)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = operator.Close() }()
	schedule, log := withSocket(t, t.Context(), operator, "backup", "run", "--every", "1m", "--to", d.dir+"/", "--addr", d.Addresses()[0])
	if err := schedule.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = schedule.Process.Kill(); _ = schedule.Wait() }()
	var due []string
	testcluster.Until(t, "a backup", func() bool {
		due = regexp.MustCompile(`next backup\W+due\W+([-0-9:T]+Z)`).FindStringSubmatch(log.String())
		return due != nil
	})
	if at, err := time.Parse(time.RFC3339, due[1]); err != nil || at.Before(time.Now()) {
		t.Errorf("the next backup is due at once: %s", log)
	}
}
