package remote

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ops/install"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/shell"
)

const (
	sessionLimit = 30 * time.Minute // enough to copy hexrd over a slow link
	closeLimit   = 10 * time.Second
	sshFailed    = 255 // ssh's own exit code; any other is the remote command's
)

var errUnreachable = errors.New("ssh could not reach the host, or lost the connection")

// destination matches neither an option nor a password.
var destination = lazyregexp.New(`^(ssh://)?(\w[\w.@+-]*@)?[\w\[:][\w.:%\[\]-]*$`)

// script starts Receive on the host. It is one line, which any login shell can pass to sh. Its temporary directory is in the home
// directory, because /tmp may be mounted noexec.
func script(asRoot bool) string {
	sudo := `sudo=`
	if asRoot {
		sudo += `; [ "$(id -u)" = 0 ] || { sudo="sudo -n"; $sudo true || { ` +
			echo(`"{\"Error\":\"log in as root, or as a user who may use sudo without a password\"}"`) + `; exit; }; }`
	}
	installed := install.Program + " " + ReceiveCommand
	return strings.Join([]string{
		`set -e`,
		sudo,
		`if ` + installed + ` </dev/null >/dev/null 2>&1; then exec $sudo ` + installed + `; fi`,
		echo(`"{\"Platform\":\"$(uname -sm)\"}"`),
		`read -r size`,
		`dir=$(mktemp -d "$HOME/.hexrd-install.XXXXXX")`,
		`clean() { rm -r "$dir"; }; trap clean EXIT; trap exit HUP PIPE TERM`,
		`head -c "$size" >"$dir/hexrd"`,
		`[ $(wc -c <"$dir/hexrd") = "$size" ]`,
		`chmod 700 "$dir/hexrd"`,
		`$sudo "$dir/hexrd" ` + ReceiveCommand,
	}, "; ")
}

func echo(quotedReply string) string { return "echo " + replyMark + quotedReply }

// session is a running ssh.
type session struct {
	cmd     *exec.Cmd
	kill    context.CancelFunc
	in      io.WriteCloser
	replies *bufio.Scanner
}

// openSession leaves logins and host keys to ssh and its configuration.
func openSession(ctx context.Context, c Config, host string, asRoot bool) (*session, error) {
	if !destination.MatchString(host) {
		return nil, exit.Usagef("give the host as [USER@]HOST or ssh://[USER@]HOST:PORT, and put other options into ~/.ssh/config")
	}
	ctx, kill := context.WithTimeout(ctx, sessionLimit)
	cmd := exec.CommandContext(ctx, "ssh", "-T", "-o", "RemoteCommand=none", "-o", "ServerAliveInterval=15",
		"-o", fmt.Sprintf("ConnectTimeout=%.0f", max(c.Timeout.Seconds(), 1)), "--", host, "sh -c "+shell.Quote(script(asRoot)))
	cmd.Stderr, cmd.WaitDelay = printable{c.Stderr}, time.Second // a ControlMaster may keep that pipe open
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	err := cmp.Or(inErr, outErr)
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		kill()
		return nil, fmt.Errorf("start OpenSSH's client: %w", err)
	}
	s := &session{cmd, kill, in, bufio.NewScanner(out)}
	s.replies.Buffer(nil, maxReply)
	return s, nil
}

// ask sends an order, and returns the first reply.
func (s *session) ask(o order) (reply, error) {
	_ = json.NewEncoder(s.in).Encode(o) // if ssh has exited, next says why
	return s.next()
}

// next returns the host's next reply, or its error.
func (s *session) next() (r reply, _ error) {
	var lastLine string // that is no reply: a cloud image refuses root by printing which user to log in as
	for s.replies.Scan() {
		_, text, marked := strings.Cut(s.replies.Text(), replyMark)
		if !marked {
			lastLine = cmp.Or(strings.TrimSpace(s.replies.Text()), lastLine)
			continue
		}
		switch err := json.Unmarshal([]byte(text), &r); {
		case err != nil:
			return r, fmt.Errorf("read the host's reply: %w", err)
		case r.Usage:
			return r, exit.Usagef("%s", printableLines(r.Error))
		case r.Error != "":
			return r, errors.New(printableLines(r.Error))
		}
		return r, nil
	}
	s.close()
	if s.cmd.ProcessState.ExitCode() == sshFailed {
		return r, errUnreachable
	}
	stopped := fmt.Errorf("the installation stopped early (%s)", s.cmd.ProcessState)
	if lastLine != "" {
		stopped = fmt.Errorf("%w. The host's last line was: %.500s", stopped, hexrv1.Printable(lastLine))
	}
	return r, cmp.Or(s.replies.Err(), stopped)
}

// close lets the host clean up, and waits for ssh. It may be called again.
func (s *session) close() {
	defer s.kill()
	defer time.AfterFunc(closeLimit, s.kill).Stop()
	_ = s.in.Close()
	_ = s.cmd.Wait()
}

// printable keeps a host's control characters from the terminal.
type printable struct{ w io.Writer }

func (p printable) Write(text []byte) (int, error) {
	_, err := io.WriteString(p.w, printableLines(string(text)))
	return len(text), err
}

func printableLines(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = hexrv1.Printable(strings.TrimSuffix(line, "\r"))
	}
	return strings.Join(lines, "\n")
}
