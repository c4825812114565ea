package caller

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/workload"
)

// AgentNameEnv makes the Python SDK use that agent's role main outside @hexr_agent, instead of refusing to choose a role.
const AgentNameEnv = "HEXR_AGENT_NAME"

// Shared is a caller whose identities a child can use too.
type Shared struct {
	Caller
	held []*heldRole
	dir  string
	api  *workload.Server
}

// Share gives a child the identities of roles, or else that of c. A child can't log in, and reads only one certificate from files.
// For anything else Share serves a Workload API that only this user can open, which both processes then use.
// Close the result after the child exits. ctx bounds only Share.
func (c Caller) Share(ctx context.Context, log io.Writer, roles ...Role) (*Shared, error) {
	if len(roles) <= 1 && (c.client.Socket != "" || c.client.CertFile != "") {
		c.log = log
		chosen, err := c.Choose(ctx)
		return &Shared{Caller: chosen}, err
	}
	s := &Shared{Caller: c}
	if len(roles) == 0 {
		roles = []Role{{token: c.client.TokenFile}}
	}
	for _, r := range roles {
		if r.implied && !slices.Contains(s.held[0].client.Classes(), r.class) {
			continue
		}
		if err := s.hold(ctx, r, log); err != nil {
			s.Close()
			return nil, r.locate(err)
		}
	}
	if err := s.serve(ctx); err != nil {
		s.Close()
		return nil, err
	}
	s.warnOfSignIn(log)
	s.Caller = s.As(s.held[0].id)
	s.client = Role{}.in(s.client)
	s.client.Socket, s.client.BundleFile = s.api.Address(), ""
	s.vars = maps.Clone(s.vars)
	s.vars[client.SocketEnv], s.vars[client.CertFileEnv], s.vars[client.KeyFileEnv] = s.client.Socket, "", ""
	if agent := s.agentWithMain(); agent != "" && os.Getenv(AgentNameEnv) == "" {
		s.vars[AgentNameEnv] = path.Base(agent)
	}
	return s, nil
}

// hold adds a role, after asking the cluster who it is.
func (s *Shared) hold(ctx context.Context, r Role, log io.Writer) (err error) {
	as, h, earlier := s.Caller, &heldRole{Role: r, log: log, cluster: s.client.TrustDomain}, s.held
	as.client = r.in(as.client)
	if h.client, err = as.Dial(ctx); err != nil {
		return err
	}
	s.held = append(s.held, h)
	if err := h.identify(ctx); err != nil {
		return err
	}
	for _, other := range earlier {
		switch {
		case other.takenFor == h.takenFor:
			return exit.Usagef("it is %s, and so is %s. Each role needs its own certificate, or its own token audience "+
				"and an identity rule with --process", h.takenFor, other.path)
		case !h.id.MemberOf(other.id.TrustDomain()):
			return exit.Usagef("the roles of a program must be in one trust domain")
		}
	}
	return nil
}

// warnOfSignIn names the classes with which a program could change the cluster, if it read the person's context.
func (s *Shared) warnOfSignIn(log io.Writer) {
	classes := slices.DeleteFunc(s.held[0].client.Classes(), func(class string) bool {
		return class != string(Operator) && !strings.HasPrefix(class, string(Provisioner)+"/")
	})
	if s.held[0].class != "" && len(classes) > 0 {
		_, _ = fmt.Fprintln(log, "hexrd: the program can read your stored sign-in, with which it could act as", strings.Join(classes, " and "))
	}
}

// agentWithMain returns the agent to which several roles belong, if one of them is main.
func (s *Shared) agentWithMain() string {
	agent := AgentOf(s.held[0].takenFor)
	if len(s.held) == 1 || slices.ContainsFunc(s.held, func(h *heldRole) bool { return AgentOf(h.takenFor) != agent }) ||
		!slices.ContainsFunc(s.held, func(h *heldRole) bool { return path.Base(h.takenFor) == "main" }) {
		return ""
	}
	return agent
}

// sharedSocket matches the addresses that serve listens on.
var sharedSocket = lazyregexp.New(`/hexrd-\d+/api$`)

func (s *Shared) serve(ctx context.Context) (err error) {
	if s.dir, err = os.MkdirTemp("", "hexrd-"); err != nil { // a pod with a read-only root file system still has /dev/shm
		if s.dir, _ = os.MkdirTemp("/dev/shm", "hexrd-"); s.dir == "" {
			return fmt.Errorf("set TMPDIR to a writable directory for the program's Workload API: %w", err)
		}
	}
	s.api, err = workload.Serve(ctx, Absolute(filepath.Join(s.dir, "api")), s.issue)
	return err
}

// issue never fails, so a role that is blocked or has expired does not stop the renewal of the others.
func (s *Shared) issue(ctx context.Context) (workload.Issued, error) {
	issued := s.held[0].issue(ctx)
	for _, h := range s.held[1:] {
		issued.Others = append(issued.Others, h.issue(ctx))
	}
	return issued, nil
}

// Serves reports whether the child needs this process's Workload API.
func (s *Shared) Serves() bool { return s.api != nil }

// Close stops the Workload API, if there is one.
func (s *Shared) Close() {
	if s.api != nil {
		_ = s.api.Close()
	}
	_ = os.RemoveAll(s.dir)
	for _, h := range s.held {
		_ = h.client.Close()
	}
}
