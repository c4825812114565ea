package system

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hexrdev/hexrd/internal/testcluster"
	"github.com/hexrdev/hexrd/internal/testdisk"
	"github.com/hexrdev/hexrd/internal/testpace"
)

const (
	nodeUser  = 65534 // nobody
	otherUser = 65533
)

// as returns the attributes that run a process as another user. Without root it returns nil.
func as(uid uint32) *syscall.SysProcAttr {
	if os.Getuid() != 0 {
		return nil
	}
	return &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uid}}
}

// lonely is a single node's process, run as a user of its own.
type lonely struct {
	t           *testing.T
	dir         string // the user's own
	cmd         *exec.Cmd
	out         *testcluster.Buffer
	data, admin string
}

// startLonely runs one node under the worst that a machine may do: umask 0, core
// dumps of any size, GOTRACEBACK=crash, and a data directory that all may read.
func startLonely(t *testing.T) *lonely {
	t.Helper()
	dir, err := os.MkdirTemp("", "hx")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	n := &lonely{t: t, dir: dir, out: &testcluster.Buffer{}, data: filepath.Join(dir, "data"), admin: filepath.Join(dir, "data", "admin.sock")}
	program := filepath.Join(dir, "hexrd") // go test's own directory is closed to other users
	if err := errors.Join(os.Chmod(dir, 0o755), copyProgram(binary(t), program), os.Mkdir(n.data, 0o700), os.Chmod(n.data, 0o777)); err != nil {
		t.Fatal(err)
	}
	ca := testcluster.NewAuthority(t)
	files, operator := identityFlags(ca, dir, "/hexr/node/n1"), identityFlags(ca, t.TempDir(), "/hexr/operator/ann")
	if os.Getuid() == 0 {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			return errors.Join(err, os.Chown(path, nodeUser, nodeUser))
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	addr := testcluster.FreeAddress(t)
	args := append([]string{"-c", `umask 0; ulimit -c unlimited; exec "$0" "$@"`, program, "start",
		"--data-dir", n.data, "--unseal", "file:" + filepath.Join(dir, "wrapper.key"), "--bind", addr}, files...)
	n.cmd = exec.CommandContext(t.Context(), "sh", args...)
	n.cmd.Dir, n.cmd.SysProcAttr = dir, as(nodeUser)
	n.cmd.Env = append(os.Environ(), "GOTRACEBACK=crash", "HOME="+dir)
	n.cmd.Stdout, n.cmd.Stderr = n.out, n.out
	if err := n.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.cmd.Process.Kill() })
	testcluster.Until(t, "the node to wait for its cluster", func() bool { return strings.Contains(n.out.String(), "hexrd init --addr "+addr) })
	out, err := exec.CommandContext(t.Context(), binary(t), append([]string{"init", "--addr", addr}, operator...)...).CombinedOutput()
	if err != nil {
		t.Fatalf("init: %v: %s", err, out)
	}
	testcluster.Until(t, "the node to run", func() bool {
		if strings.Contains(n.out.String(), "hexrd:") {
			t.Fatal(n.out.String())
		}
		return strings.Contains(n.out.String(), "node runs")
	})
	return n
}

// identityFlags write an identity into a directory, and name its files.
func identityFlags(ca *testcluster.Authority, dir, path string) []string {
	id := ca.Files(dir, path, time.Hour)
	return []string{"--cert", id.CertFile, "--key", id.KeyFile, "--bundle", id.BundleFile}
}

// read tries to read a file of /proc as a user.
func (n *lonely) read(pid int, file string, uid uint32) (string, error) {
	cmd := exec.CommandContext(n.t.Context(), "cat", fmt.Sprintf("/proc/%d/%s", pid, file))
	cmd.SysProcAttr = as(uid)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// TestRootKeepsOut checks that root is refused in another user's data directory. That user's node could not open the
// files that root would write.
func TestRootKeepsOut(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("only root can be kept out")
	}
	dir := t.TempDir()
	if err := os.Chown(dir, nodeUser, nodeUser); err != nil {
		t.Fatal(err)
	}
	out, err := exec.CommandContext(t.Context(), binary(t), "recover", "--data-dir", dir, "--socket", "unix:///nowhere").CombinedOutput()
	if err == nil || !bytes.Contains(out, []byte("belongs to the user")) {
		t.Errorf("%v: %s", err, out)
	}
}

// TestProcessIsClosed looks at a node's process and files from outside.
func TestProcessIsClosed(t *testing.T) {
	needLinux(t, "/proc")
	t.Parallel()
	n := startLonely(t)
	pid := n.cmd.Process.Pid
	limits, err := n.read(pid, "limits", nodeUser)
	if err != nil || !regexp.MustCompile(`Max core file size\s+0\s+0\s`).MatchString(limits) {
		t.Errorf("core dumps are not off: %v: %s", err, limits)
	}
	open := exec.CommandContext(t.Context(), "sleep", "600") // what an ordinary process shows to its user
	open.SysProcAttr = as(nodeUser)
	if err := open.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = open.Process.Kill(); _ = open.Wait() }()
	for _, file := range []string{"environ", "maps", "auxv"} {
		if _, err := n.read(open.Process.Pid, file, nodeUser); err != nil {
			t.Errorf("the test shows nothing: %s of an ordinary process: %v", file, err)
		}
		if _, err := n.read(pid, file, nodeUser); err == nil {
			t.Errorf("another process of the node's user reads /proc/%d/%s", pid, file)
		}
	}
	n.modes()
	if os.Getuid() == 0 { // only root sees it
		environ, err := os.ReadFile(fmt.Sprintf("/proc/%d/environ", pid))
		if err != nil || bytes.Contains(environ, []byte("GOTRACEBACK")) {
			t.Errorf("GOTRACEBACK was kept: %v", err)
		}
		for uid, closed := range map[uint32]bool{nodeUser: false, otherUser: true} {
			leave := exec.CommandContext(t.Context(), filepath.Join(n.dir, "hexrd"), "leave", "--admin-socket", n.admin)
			leave.SysProcAttr = as(uid)
			out, err := leave.CombinedOutput() // fails for everybody, since the last member may not leave
			if err == nil || strings.Contains(string(out), "permission denied") != closed {
				t.Errorf("user %d at the admin socket: %v: %s", uid, err, out)
			}
		}
	}
}

// modes checks that no file of the node is open to other users, whatever the umask was.
func (n *lonely) modes() {
	n.t.Helper()
	found := 0
	err := filepath.WalkDir(n.dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == n.dir || strings.HasSuffix(path, ".pem") || filepath.Base(path) == "hexrd" {
			return err
		}
		found++
		info, err := d.Info()
		if err != nil {
			return nil //nolint:nilerr // compacted away meanwhile
		}
		if perm := info.Mode().Perm(); perm&0o077 != 0 || !d.IsDir() && perm&0o111 != 0 {
			n.t.Errorf("%s has mode %v", strings.TrimPrefix(path, n.dir), info.Mode())
		}
		return nil
	})
	if err != nil || found < 10 {
		n.t.Errorf("%d files: %v", found, err)
	}
}

// TestSignalsTellNothing sends the signals at which the Go runtime would print words of memory. The node must print
// only stacks, and leave no core file.
func TestSignalsTellNothing(t *testing.T) {
	testpace.Costly(t)
	t.Parallel()
	for _, sig := range []syscall.Signal{syscall.SIGABRT, syscall.SIGQUIT, syscall.SIGSEGV} {
		t.Run(sig.String(), func(t *testing.T) {
			n := startLonely(t)
			if err := n.cmd.Process.Signal(sig); err != nil {
				t.Fatal(err)
			}
			err := n.cmd.Wait()
			if n.cmd.ProcessState.ExitCode() != 128+int(sig) {
				t.Errorf("it ended with %v", err)
			}
			n.crashText(n.out.String())
			cores, err := filepath.Glob(filepath.Join(n.dir, "*core*"))
			if err != nil || len(cores) > 0 {
				t.Errorf("%v, %v", cores, err)
			}
		})
	}
}

// arguments matches the argument words and registers in the runtime's own stack dumps.
var arguments = regexp.MustCompile(`\((0x[0-9a-f]+|\{0x)|\br(ax|bx|ip|sp)\s+0x`)

func (n *lonely) crashText(text string) {
	n.t.Helper()
	if !strings.Contains(text, "goroutine profile: total") || !strings.Contains(text, "server.(*Server).Wait") {
		n.t.Errorf("no stacks: %s", text)
	}
	if found := arguments.FindString(text); found != "" {
		n.t.Errorf("it holds words of memory: %s", found)
	}
}

func copyProgram(from, to string) error {
	program, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return testdisk.WriteExecutable(to, program)
}
