package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/workloadapi"
)

// Environment variables that the zero Config reads.
const (
	AddrEnv   = "HEXR_ADDR"
	SocketEnv = "SPIFFE_ENDPOINT_SOCKET"
	// TrustDomainEnv names the cluster's trust domain, for callers of another one.
	TrustDomainEnv = "HEXR_TRUST_DOMAIN"
	// CertFileEnv, KeyFileEnv and CAFileEnv are the defaults of CertFile, KeyFile and BundleFile.
	CertFileEnv = "HEXR_CERT_FILE"
	KeyFileEnv  = "HEXR_KEY_FILE"
	CAFileEnv   = "HEXR_CA_FILE"
	// TokenFileEnv is the default of TokenFile.
	TokenFileEnv = "HEXR_OIDC_TOKEN_FILE" //nolint:gosec // a variable's name
)

// Config of a Client. The zero value takes everything from the environment.
//
// If no field names an identity, the client uses the first of these that it finds: SPIFFE_ENDPOINT_SOCKET, HEXR_CERT_FILE,
// HEXR_OIDC_TOKEN_FILE, and the token service of a GitHub Actions job.
type Config struct {
	// Addrs are host:port of nodes; empty: HEXR_ADDR. A name may have several DNS records. One that
	// answers is enough: the client learns from it where the other members are.
	Addrs []string
	// MemberAddrs are the members' addresses that an earlier client learned: see Client.MemberAddrs. The client tries them
	// if Addrs fail, until a node names the current members.
	MemberAddrs []string
	// OnlyAddrs keeps the client from calling other members than those at Addrs.
	OnlyAddrs bool

	// Socket is the Workload API's address; empty: SPIFFE_ENDPOINT_SOCKET.
	Socket string
	// CertFile, KeyFile and BundleFile are PEM files to use instead of a Workload API. The client
	// reads them again for each connection. If a node refuses a certificate that has since been renewed there, the client
	// reconnects and retries once.
	CertFile, KeyFile, BundleFile string
	// ReconnectOnRenewal closes the connections of an earlier certificate about a second after CertFile was renewed, so that it can
	// be revoked. Calls are retried and watches resume, but a running backup fails.
	ReconnectOnRenewal bool
	// TokenFile holds an OIDC ID token to log in with, and needs BundleFile. The client renews its login, and reads the
	// file again each time.
	TokenFile string
	// IDToken returns the OIDC ID token for each login, and needs BundleFile. It wins over all other identities.
	IDToken func(context.Context) (string, error) `json:"-"`
	// Class selects one of a person's classes at a login, such as operator or provisioner/TENANT; empty: their first.
	Class string

	// IDPrefix picks the SVID to call with where the Workload API has several: the first whose SPIFFE
	// ID has a path that begins so, such as /hexr/broker/. An exact match wins.
	IDPrefix string

	// TrustDomain is the nodes' trust domain; empty: HEXR_TRUST_DOMAIN, or else the client's own.
	TrustDomain string

	// Timeout bounds a call whose context has no deadline; 0: 15 s. With 0, a call also ends after 12 s without a leader,
	// or after about 4 s if most nodes are down. No call is tried for longer than hexrv1.RetryFor.
	Timeout time.Duration
	// AttemptTimeout bounds one try at one node; 0: 5 s. A connection that is still being made then can serve the next try.
	AttemptTimeout time.Duration
	// Retries bounds how often a call, a stream or a throttled step of a rotation is tried again; 0: 20. If only Timeout
	// is set, a call is tried until then.
	Retries int

	firstAddr   string // is known to work; empty: start at any of Addrs
	keySyncWait time.Duration
	quorumWait  time.Duration
	callRetries int // Retries of a call that is no stream

	// The network, for tests; nil: the system's.
	lookupHost  func(ctx context.Context, host string) ([]net.IPAddr, error)
	dialContext func(ctx context.Context, network, addr string) (net.Conn, error)
}

// Validate says what is missing.
func (c Config) Validate() error {
	if len(c.addrs()) == 0 {
		return fmt.Errorf("no node address: set %s, e.g. %s=node1:7443,node2:7443", AddrEnv, AddrEnv)
	}
	for _, a := range c.addrs() {
		if _, _, err := net.SplitHostPort(a); err != nil {
			return fmt.Errorf("address %q is not host:port", a)
		}
	}
	if c.Timeout < 0 || c.AttemptTimeout < 0 {
		return errors.New("the timeout must not be negative")
	}
	if td := c.trustDomain(); td != "" {
		if _, err := spiffeid.TrustDomainFromString(td); err != nil {
			return fmt.Errorf("%s=%s is not a valid trust domain: use the TRUST-DOMAIN part of spiffe://TRUST-DOMAIN/", TrustDomainEnv, td)
		}
	}
	return c.withIdentity().validateIdentity()
}

// WithEnvironment returns c as Dial would use it, with addresses, trust domain and identity completed from the environment.
// Socket is empty in the result unless the identity comes from that Workload API.
func (c Config) WithEnvironment() Config {
	c.Addrs, c.TrustDomain = c.addrs(), c.trustDomain()
	return c.withIdentity()
}

// withIdentity chooses the source of the client's identity, and completes its fields from the environment.
func (c Config) withIdentity() Config {
	if c.IDToken != nil {
		c.Socket, c.CertFile, c.KeyFile, c.TokenFile, c.BundleFile = "", "", "", "", cmp.Or(c.BundleFile, os.Getenv(CAFileEnv))
		return c
	}
	if c.CertFile == "" && c.KeyFile == "" && c.TokenFile == "" {
		if c.Socket = cmp.Or(c.Socket, os.Getenv(SocketEnv)); c.Socket != "" {
			return c
		}
	}
	c.Socket, c.BundleFile = "", cmp.Or(c.BundleFile, os.Getenv(CAFileEnv))
	if c.TokenFile == "" {
		c.CertFile, c.KeyFile = cmp.Or(c.CertFile, os.Getenv(CertFileEnv)), cmp.Or(c.KeyFile, os.Getenv(KeyFileEnv))
		c.TokenFile = os.Getenv(TokenFileEnv)
	}
	return c
}

func (c Config) validateIdentity() error {
	switch {
	case c.CertFile != "" || c.KeyFile != "" || c.Socket != "" && c.BundleFile != "":
		if c.CertFile == "" || c.KeyFile == "" || c.BundleFile == "" {
			return fmt.Errorf("certificate, key and bundle files must be given together (%s, %s, %s)", CertFileEnv, KeyFileEnv, CAFileEnv)
		}
	case c.Socket != "":
		if _, err := workloadapi.TargetFromAddress(c.Socket); err != nil {
			return fmt.Errorf("%s=%s is not a valid SPIFFE Workload API address: use the form unix:///PATH", SocketEnv, c.Socket)
		}
	case c.IDToken == nil && c.TokenFile == "" && os.Getenv(githubURLEnv) == "":
		return fmt.Errorf("no identity: set %s and %s for a certificate, %s for a login, or %s for a SPIFFE Workload API. "+
			"In GitHub Actions, give the job the permission `id-token: write`", CertFileEnv, KeyFileEnv, TokenFileEnv, SocketEnv)
	case c.BundleFile == "":
		return fmt.Errorf("a login needs the cluster's CA certificate to verify the nodes: set %s, or use a Workload API with %s", CAFileEnv, SocketEnv)
	}
	return nil
}

func (c Config) addrs() []string {
	if len(c.Addrs) > 0 {
		return c.Addrs
	}
	return SplitAddrs(os.Getenv(AddrEnv))
}

// SplitAddrs reads a list of addresses as HEXR_ADDR has it: separated by commas, with or without spaces. An address may also
// be a node's URL, such as https://node:7443. SplitAddrs returns that as host:port.
func SplitAddrs(list string) []string {
	var addrs []string
	for a := range strings.SplitSeq(list, ",") {
		if a = strings.TrimSpace(a); a != "" {
			addrs = append(addrs, hostPortOf(a))
		}
	}
	return addrs
}

// hostPortOf returns host:port of a URL that names only a server. It returns any other text unchanged, for Validate to judge.
func hostPortOf(addr string) string {
	u, err := url.Parse(strings.TrimRight(addr, "/"))
	if err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil || u.Path != "" || u.RawQuery != "" {
		return addr
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))
}

func (c Config) trustDomain() string { return cmp.Or(c.TrustDomain, os.Getenv(TrustDomainEnv)) }

func (c Config) withDefaults() Config {
	c.quorumWait, c.callRetries = c.Timeout, cmp.Or(c.Retries, math.MaxInt)
	c.AttemptTimeout, c.Retries = cmp.Or(c.AttemptTimeout, 5*time.Second), cmp.Or(c.Retries, 20)
	if c.Timeout == 0 {
		c.Timeout, c.quorumWait, c.callRetries = 15*time.Second, quorumWait, c.Retries
		c.keySyncWait = keySyncWait
	}
	if c.lookupHost == nil {
		c.lookupHost = net.DefaultResolver.LookupIPAddr // unlike LookupHost, it returns as soon as it is cancelled
	}
	if c.dialContext == nil {
		c.dialContext = new(net.Dialer).DialContext
	}
	return c
}
