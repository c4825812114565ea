package sandbox

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// InitArg is the only argument of the sandbox's PID 1.
const InitArg = "sandbox-init"

// The descriptors that bubblewrap inherits.
const (
	ControlFD = iota + 3 // PID 1's connection to the first process
	filterFD
	firstPortFD
	publishedFD // and those after it
)

// ErrSetup follows bubblewrap's own message.
var ErrSetup = errors.New("bubblewrap could not create the sandbox, so the program did not run. It needs unprivileged user namespaces. " +
	"On Ubuntu 24.04, load AppArmor's profile bwrap-userns-restrict from the package apparmor-profiles. " +
	"Elsewhere, check the sysctl user.max_user_namespaces. Most containers do not allow them")

// Host is the side of a sandbox that stays outside.
type Host struct {
	Bwrap *exec.Cmd // not started

	plan    *Plan
	relays  *relays
	opened  time.Time
	nodes   drain
	watches watches
}

// Open starts the relays outside, and prepares bubblewrap's command. PID 1 inherits control as ControlFD.
func (p *Plan) Open(ctx context.Context, control *os.File) (*Host, error) {
	cmd := exec.CommandContext(ctx, p.Bwrap, p.arguments()...)
	cmd.Env = []string{} // a stored LD_PRELOAD must not reach it
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = os.Stdin, os.Stdout, os.Stderr, []*os.File{control}
	h := &Host{Bwrap: cmd, plan: p, relays: newRelays(ctx), opened: time.Now()}
	filter, err := seccompFilter()
	err = errors.Join(err, p.checkMountPoints(), h.watches.begin(ctx, p), h.pass(filter), h.pass([]byte("0")))
	for _, address := range p.Outbound {
		dial := toLoopback(address)
		if slices.Contains(p.Nodes, address) {
			dial = h.nodes.wrap(dial)
		}
		err = errors.Join(err, h.relays.listen("unix", p.socket(address), dial))
	}
	if p.Workload != "" {
		err = errors.Join(err, h.relays.listen("unix", p.socket(workloadSocket), toSocket(p.Workload)))
		err = errors.Join(err, h.relays.listen("unix", p.socket(brokerSocket), toSocket(p.Broker)))
	}
	for _, address := range p.Published {
		err = errors.Join(err, h.publish(address))
	}
	if err != nil {
		h.Close()
		return nil, err
	}
	h.relays.tasks.Go(func() { p.keepNewWorktrees(h.relays.ctx) })
	return h, nil
}

// arguments start from an empty root. Without --new-session the terminal keeps working, and the filter protects it.
func (p *Plan) arguments() []string {
	args := []string{
		"--unshare-all", "--unshare-user", "--cap-drop", "ALL", "--die-with-parent", "--as-pid-1", "--seccomp", strconv.Itoa(filterFD),
		"--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp", "--tmpfs", "/var/tmp",
		"--file", strconv.Itoa(firstPortFD), "/proc/sys/net/ipv4/ip_unprivileged_port_start", // lets PID 1 listen on port 443
	}
	if os.Getuid() == 0 { // root needs no capability to change the host's kernel settings
		args = append(args, "--ro-bind", "/proc/sys", "/proc/sys")
	}
	for link, target := range p.Links {
		args = append(args, "--symlink", target, link)
	}
	for _, m := range p.Mounts {
		option := "--ro-bind"
		if m.Writable {
			option = "--bind"
		}
		args = append(args, option, m.Source, m.Target)
	}
	return append(args, "--remount-ro", "/", "--chdir", p.WorkDir, "--", p.Hexrd, InitArg)
}

// pass gives bubblewrap its next descriptor, with data that fits into a pipe.
func (h *Host) pass(data []byte) error {
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	h.Bwrap.ExtraFiles = append(h.Bwrap.ExtraFiles, r)
	_, err = w.Write(data)
	return errors.Join(err, w.Close())
}

// publish gives PID 1 a unix listener. The program could reconnect a TCP socket to anything on the host's network.
func (h *Host) publish(address string) error {
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: h.plan.socket(address)})
	if err != nil {
		return err
	}
	l.SetUnlinkOnClose(false)
	file, err := l.File()
	h.Bwrap.ExtraFiles = append(h.Bwrap.ExtraFiles, file)
	err = errors.Join(err, l.Close(), h.relays.listen("tcp", address, toSocket(h.plan.socket(address))))
	if errors.Is(err, syscall.EADDRINUSE) && slices.Contains(h.plan.Spare, int(netip.MustParseAddrPort(address).Port())) {
		h.plan.notice("warning: %s is in use, so this run does not publish it", address)
	} else if err != nil {
		return fmt.Errorf("--publish: %w", err)
	}
	return nil
}

// Report stops the relays, and returns what the user should know after the program has exited.
func (h *Host) Report(ctx context.Context) []string {
	h.relays.close()
	lines := h.plan.refusals()
	if changed := h.plan.changedRepositories(h.opened); len(changed) > 0 {
		lines = append(lines, "warning: new or changed: "+strings.Join(changed, ", ")+
			". Check or remove these before you use git here: even `git status` can run commands from a nested repository's settings")
	}
	return append(lines, h.watches.report(ctx, !h.nodes.timedOut.Load())...)
}

// Close stops the relays, and then the watches.
func (h *Host) Close() {
	for _, file := range h.Bwrap.ExtraFiles {
		_ = file.Close()
	}
	h.relays.close()
	h.watches.close()
}

// Enter starts the relays inside. PID 1 calls it, and they last until that process exits.
func (p *Plan) Enter(ctx context.Context) (err error) {
	r := newRelays(ctx)
	for i, address := range p.Published {
		file := os.NewFile(uintptr(publishedFD+i), address)
		l, err := net.FileListener(file)
		if err := errors.Join(err, file.Close()); err != nil {
			return err
		}
		r.serve(l, toLoopback(address))
	}
	for _, address := range p.Outbound {
		err = errors.Join(err, r.listen("tcp", address, toSocket(p.socket(address))))
	}
	for address, service := range p.Tunnels {
		err = errors.Join(err, r.listen("tcp", address, p.throughProxy(service)))
	}
	return err
}
