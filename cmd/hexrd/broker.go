package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/broker/front"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/process"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/upstream"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/egress"
	"github.com/hexrdev/hexrd/internal/quiet"
)

// brokerIDs is the prefix of the path in a broker's SPIFFE ID.
const brokerIDs = "/hexr/broker/"

func newBrokerCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "broker",
		Short: "Run a broker, which lets agents use secrets without seeing them",
		Long: `Run a broker until SIGTERM. The broker injects secrets into agents' requests, but only
for the services that each secret is bound to ("hexrd put --broker").

Its SVID must be spiffe://TRUST-DOMAIN/hexr/broker/TENANT/NAME, or be mapped to that by an
identity rule. It can come from SPIRE, certificate files or a login. Run it as a separate user
or in a separate container: anyone who can read its memory can read the values. The
tenant's agents connect with "hexrd run", through the unix socket set by --listen.

For agents on other machines, set --listen-tls instead. They accept only a broker whose NAME is
the host in their tls://HOST:PORT, and its SVID must come from SPIRE or certificate files.

As a sidecar in a pod, set --agent to the one agent that it serves, and --listen to a
loopback address for that agent's programs. The Workload API must then issue both
identities to the broker; the agent's container needs none. Add --listen-postgres if the
agent uses a database.

After SIGTERM it keeps serving until it is idle, for up to a minute. SIGINT skips that wait.
A renewed certificate needs no restart.

Each flag can also be set by an environment variable, such as HEXRD_MAX_SPARES for
--max-spares. The broker ignores HTTPS_PROXY and NO_PROXY.`,
		Example: `  hexrd cert issue /hexr/broker/acme/apps --name broker      # in the CA's directory
  hexrd install broker --addr node1:7443 -- broker           # as root, on the agents' machine
  HEXR_BROKER=/run/hexrd-broker/broker.sock hexrd run --identity bot -- python agent.py

  hexrd cert issue /hexr/broker/acme/broker.acme.com --name broker
  hexrd install broker --ssh root@broker.acme.com -- broker --listen-tls :7444
  HEXR_BROKER=tls://broker.acme.com:7444 hexrd run --identity bot -- python agent.py`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			service := startService(cmd)
			if strings.Contains(cmd.Flag("upstream-proxy").Value.String(), "@") {
				service.Logger().Warn("every user can read the login in --upstream-proxy: set " + egress.URLEnv + " instead")
			}
			egress.ReadShell().Restore()
			if err := fillFlags(cmd.Flags(), os.Environ()); err != nil {
				return exit.WrongUsage(err)
			}
			if err := checkListenFlags(cmd); err != nil {
				return err
			}
			if check, _ := cmd.Flags().GetBool("check"); check {
				return checkBroker(cmd.Context(), listenAddress(cmd))
			}
			return runBroker(cmd, service)
		},
	}
	f := cmd.Flags()
	f.String("listen", "/run/hexrd-broker/broker.sock", "unix socket that agents' 'hexrd run' connects to; with --agent, a loopback host:port")
	f.String("listen-tls", "", "[host]:port for agents on other machines, instead of the socket")
	f.String("listen-postgres", "", "with --agent, a loopback host:port for PostgreSQL clients, whose password is a placeholder")
	f.String("agent", "", "serve only this agent: TENANT/AGENT/ROLE or a SPIFFE ID")
	upstream.AddFlags(f)
	f.Bool("check", false, "only check that a broker accepts connections at --listen or --listen-tls, as a startup probe")
	return cmd
}

func checkListenFlags(cmd *cobra.Command) error {
	has := func(flag string) bool { return cmd.Flag(flag).Changed && cmd.Flag(flag).Value.String() != "" }
	_, _, malformed := net.SplitHostPort(listenAddress(cmd))
	switch {
	case has("listen-postgres") && !has("agent"):
		return exit.Usagef("--listen-postgres requires --agent; without it, `hexrd run` opens a port for each program")
	case !has("listen-tls"):
	case has("agent"):
		return exit.Usagef("--listen-tls: a broker with --agent serves whoever reaches it, so it listens only on loopback. Remove --agent, and start the agent with `hexrd run`")
	case has("listen"):
		return exit.Usagef("--listen-tls replaces the socket, so remove --listen. Agents on this machine can use tls://HOST:PORT too")
	case malformed != nil || strings.Contains(listenAddress(cmd), "/"):
		return exit.Usagef("--listen-tls: use [host]:port, such as :7444")
	}
	return nil
}

func listenAddress(cmd *cobra.Command) string {
	return cmp.Or(cmd.Flag("listen-tls").Value.String(), cmd.Flag("listen").Value.String())
}

func checkBroker(ctx context.Context, address string) error {
	network := "tcp"
	if strings.Contains(address, "/") {
		network = "unix"
	}
	conn, err := (&net.Dialer{Timeout: 5 * time.Second}).DialContext(ctx, network, address)
	if err != nil {
		return fmt.Errorf("the broker is %w: %w", client.ErrUnavailable, err)
	}
	return conn.Close()
}

func runBroker(cmd *cobra.Command, service *process.Service) error {
	if err := process.Protect(); err != nil {
		return fmt.Errorf("protect the process: %w", err)
	}
	log := service.Logger()
	quiet.Process(log)
	process.HandleCrashSignals(service.Queue)
	ctx, stop := untilSignal(cmd)
	defer stop()
	ctx = quiet.WithLog(ctx, log)
	route, err := upstream.FromFlags(cmd.Flags())
	if err != nil {
		return exit.WrongUsage(err)
	}
	_ = os.Unsetenv("PGSERVICE") // pgx would insist on finding that service in a file
	cfg, err := clientConfig(cmd)
	if err != nil {
		return err
	}
	if cmd.Flag("agent").Changed && podOf(cmd).WorkloadAPI() == "" {
		return exit.Usagef("--agent needs a Workload API that issues both identities; with certificate files or a login, start the agent with `hexrd run`")
	}
	onNetwork := cmd.Flag("listen-tls").Value.String() != ""
	if onNetwork && cfg.CertFile == "" && cfg.Socket == "" {
		return exit.Usagef("--listen-tls needs certificate files or SPIRE, since agents cannot verify a login's certificate: " +
			"get one with `hexrd cert issue /hexr/broker/TENANT/HOST --name broker`")
	}
	cfg.IDPrefix, cfg.ReconnectOnRenewal = brokerIDs, true
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	who, err := c.WhoAmI(ctx)
	if err != nil {
		return err
	}
	if who.GetClass() != "broker" {
		return calls.NotBroker(who)
	}
	defer logOwnExpiry(cmd, log)()
	b := broker.New(broker.Config{Vault: c, ID: who.GetSpiffeId(), Upstream: route, Logger: log})
	listen, agent := listenAddress(cmd), cmd.Flag("agent").Value.String()
	log.Info("broker runs", "listen", listen)
	if agent != "" {
		serving, stopServing := untilDrained(ctx, log, b, func() {})
		defer stopServing()
		return serveOneAgent(serving, cmd, b, who.GetSpiffeId(), agent, listen)
	}
	if onNetwork {
		return serveNetwork(ctx, log, b, c, listen)
	}
	l, err := listenForAgents(ctx, listen)
	if err != nil {
		return err
	}
	serving, stopServing := untilDrained(ctx, log, b, l.withdraw)
	defer stopServing()
	return b.Serve(serving, l)
}

// serveNetwork serves the agents of other machines, with the certificate that c has at each handshake.
func serveNetwork(ctx context.Context, log *slog.Logger, b *broker.Broker, c *client.Client, address string) error {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	serving, stopServing := untilDrained(ctx, log, b, func() { _ = l.Close() })
	defer stopServing()
	return b.ServeTLS(serving, l, func() (*x509svid.SVID, error) {
		svid, _, err := c.SVID()
		return svid, err
	})
}

// podOf returns the source of the identity that --agent names. It is the Workload API, even if the broker's own is in files.
func podOf(cmd *cobra.Command) caller.Caller {
	return caller.FromFlags(client.Config{Socket: cmd.Flag("socket").Value.String()})
}

// serveOneAgent runs the broker and one agent's front in this process, so that the agent's programs need no identity.
func serveOneAgent(ctx context.Context, cmd *cobra.Command, b *broker.Broker, id, agent, address string) error {
	self, err := spiffeid.FromString(id)
	if err != nil {
		return err
	}
	subject, err := dev.ParseID(self.TrustDomain(), agent)
	if err != nil {
		return exit.WrongUsage(err)
	}
	cfg := front.Config{Token: podOf(cmd).As(subject).Token}
	if databases := cmd.Flag("listen-postgres").Value.String(); databases != "" { // first, so that --check covers both ports
		if cfg.Postgres, err = listenOnLoopback(ctx, databases, "--listen-postgres: use a loopback address, such as 127.0.0.1:5432"); err != nil {
			return err
		}
		defer func() { _ = cfg.Postgres.Close() }()
		if cfg.PostgresTLS, _, err = program.LoopbackTLS(); err != nil {
			return err
		}
	}
	l, err := listenOnLoopback(ctx, address, "--listen: with --agent use a loopback address, such as 127.0.0.1:8642")
	if err != nil {
		return err
	}
	return b.ServeFront(ctx, l, cfg)
}

func listenOnLoopback(ctx context.Context, address, usage string) (net.Listener, error) {
	host, _, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err != nil || ip == nil || !ip.IsLoopback() {
		return nil, exit.WrongUsage(errors.New(usage))
	}
	return (&net.ListenConfig{}).Listen(ctx, "tcp", address)
}
