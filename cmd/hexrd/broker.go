package main

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/process"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
	"github.com/hexrdev/hexrd/internal/dev"
	"github.com/hexrdev/hexrd/internal/egress"
	"github.com/hexrdev/hexrd/internal/quiet"
	"github.com/hexrdev/hexrd/internal/textfile"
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

As a sidecar in a pod, set --agent to the one agent that it serves, and --listen to a
loopback address for that agent's programs. The Workload API must then issue both
identities to the broker; the agent's container needs none. Add --listen-postgres if the
agent uses a database.

After SIGTERM it keeps serving until it is idle, for up to a minute. SIGINT skips that wait.
A renewed certificate needs no restart.

Each flag can also be set by an environment variable, such as HEXRD_CONNECT_TO for
--connect-to. The broker ignores HTTPS_PROXY and NO_PROXY.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if strings.Contains(cmd.Flag("upstream-proxy").Value.String(), "@") {
				serviceLogger(cmd).Warn("every user can read the login in --upstream-proxy: set " + egress.URLEnv + " instead")
			}
			egress.ReadShell().Restore()
			if err := fillFlags(cmd.Flags(), os.Environ()); err != nil {
				return usageError(err)
			}
			if check, _ := cmd.Flags().GetBool("check"); check {
				return checkBroker(cmd.Context(), cmd.Flag("listen").Value.String())
			}
			return runBroker(cmd)
		},
	}
	f := cmd.Flags()
	f.String("listen", "/run/hexrd-broker/broker.sock", "unix socket that agents' 'hexrd run' connects to; with --agent, a loopback host:port")
	f.String("listen-postgres", "", "with --agent, a loopback host:port for PostgreSQL clients, whose password is a placeholder")
	f.String("agent", "", "serve only this agent: TENANT/AGENT/PROCESS or a SPIFFE ID")
	f.StringSlice("connect-to", nil, "HOST:PORT=ADDRESS:PORT: connect to a service at another address; its certificate must still match HOST")
	f.String("upstream-ca", "", "PEM file with additional CAs to trust for services")
	f.StringSlice("private", nil, "non-public address range (CIDR) in which services may be reached")
	f.String("upstream-proxy", "", "http, https or socks5 URL of a proxy for HTTPS services; if it has a password, set "+egress.URLEnv+" instead")
	f.String("upstream-no-proxy", "", "hosts, domains and CIDRs to reach without that proxy, as in NO_PROXY")
	f.Bool("upstream-proxy-dns", false, "let that proxy resolve host names; only it can then refuse those with private addresses")
	f.Bool("check", false, "only check that a broker accepts connections at --listen, as a startup probe")
	return cmd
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

func runBroker(cmd *cobra.Command) error {
	if err := process.Protect(); err != nil {
		return fmt.Errorf("protect the process: %w", err)
	}
	log := serviceLogger(cmd)
	quiet.Process(log)
	process.HandleCrashSignals(os.Stderr)
	ctx, stop := untilSignal(cmd)
	defer stop()
	upstream, err := upstreamOf(cmd)
	if err != nil {
		return usageError(err)
	}
	if cmd.Flag("listen-postgres").Value.String() != "" && cmd.Flag("agent").Value.String() == "" {
		return usageError(errors.New("--listen-postgres requires --agent; without it, `hexrd run` opens a port for each program"))
	}
	_ = os.Unsetenv("PGSERVICE") // pgx would insist on finding that service in a file
	cfg, err := clientConfig(cmd)
	if err != nil {
		return err
	}
	if cmd.Flag("agent").Changed && podOf(cmd).WorkloadAPI() == "" {
		return usageError(errors.New("--agent needs a Workload API that issues both identities; with certificate files or a login, start the agent with `hexrd run`"))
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
		return usageError(fmt.Errorf("this process has the identity %s, which is not a broker: register it as spiffe://TRUST-DOMAIN%sTENANT/NAME, or map it with `hexrd identity add --broker`", who.GetSpiffeId(), brokerIDs))
	}
	b := broker.New(broker.Config{Vault: c, ID: who.GetSpiffeId(), Upstream: upstream})
	listen, agent := cmd.Flag("listen").Value.String(), cmd.Flag("agent").Value.String()
	log.Info("broker runs", "listen", listen)
	if agent != "" {
		serving, stopServing := untilDrained(ctx, log, b, func() {})
		defer stopServing()
		return serveOneAgent(serving, cmd, b, who.GetSpiffeId(), agent, listen)
	}
	l, err := listenForAgents(ctx, listen)
	if err != nil {
		return err
	}
	serving, stopServing := untilDrained(ctx, log, b, l.withdraw)
	defer stopServing()
	return b.Serve(serving, l)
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
		return usageError(err)
	}
	front := broker.FrontConfig{Token: podOf(cmd).Identity(subject).Token}
	if databases := cmd.Flag("listen-postgres").Value.String(); databases != "" { // first, so that --check covers both ports
		if front.Postgres, err = listenOnLoopback(ctx, databases, "--listen-postgres: use a loopback address, such as 127.0.0.1:5432"); err != nil {
			return err
		}
		defer func() { _ = front.Postgres.Close() }()
		if front.PostgresTLS, _, err = program.LoopbackTLS(); err != nil {
			return err
		}
	}
	l, err := listenOnLoopback(ctx, address, "--listen: with --agent use a loopback address, such as 127.0.0.1:8642")
	if err != nil {
		return err
	}
	return b.ServeFront(ctx, l, front)
}

func listenOnLoopback(ctx context.Context, address, usage string) (net.Listener, error) {
	host, _, err := net.SplitHostPort(address)
	if ip := net.ParseIP(host); err != nil || ip == nil || !ip.IsLoopback() {
		return nil, usageError(errors.New(usage))
	}
	return (&net.ListenConfig{}).Listen(ctx, "tcp", address)
}

func upstreamOf(cmd *cobra.Command) (broker.Upstream, error) {
	u := broker.Upstream{ConnectTo: map[string]string{}}
	pairs, _ := cmd.Flags().GetStringSlice("connect-to")
	for _, pair := range pairs {
		service, address, ok := strings.Cut(pair, "=")
		_, _, err := net.SplitHostPort(service)
		_, _, err2 := net.SplitHostPort(address)
		if !ok || err != nil || err2 != nil {
			return u, fmt.Errorf("--connect-to %q: use HOST:PORT=ADDRESS:PORT", pair)
		}
		u.ConnectTo[service] = address
	}
	blocks, _ := cmd.Flags().GetStringSlice("private")
	for _, block := range blocks {
		prefix, err := netip.ParsePrefix(block)
		if err != nil {
			return u, fmt.Errorf("--private %q: use CIDR notation, such as 10.0.0.0/8", block)
		}
		u.Private = append(u.Private, prefix)
	}
	u.Proxy.URL, u.Proxy.NoProxy = cmd.Flag("upstream-proxy").Value.String(), cmd.Flag("upstream-no-proxy").Value.String()
	u.Proxy.DNS, _ = cmd.Flags().GetBool("upstream-proxy-dns")
	err := u.Proxy.Validate()
	if err != nil {
		return u, fmt.Errorf("--upstream-proxy: %w", err)
	}
	u.CAs, err = extraCAs(cmd, "upstream-ca")
	return u, err
}

// extraCAs returns the system's CAs plus those in the file that a flag names, or nil if the flag is not set.
func extraCAs(cmd *cobra.Command, flag string) (*x509.CertPool, error) {
	file := cmd.Flag(flag).Value.String()
	if file == "" {
		return nil, nil
	}
	data, err := textfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("--%s: %w", flag, err)
	}
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	if !pool.AppendCertsFromPEM(data) {
		return nil, fmt.Errorf("--%s %s contains no PEM certificate", flag, file)
	}
	return pool, nil
}
