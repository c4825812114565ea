package certdir

import (
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"go.yaml.in/yaml/v3"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/yamlfile"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/jointoken"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/textfile"
)

const (
	defaultPort = "7443"
	installDir  = "/etc/hexrd" // where the systemd unit expects a node's files
)

var hostName = lazyregexp.New(`^[\w-]{1,63}(\.[\w-]{1,63})*$`)

// FirstNodes parses the nodes of a new cluster, each as [ID=]HOST[:PORT]. All their certificates also name the shared hosts.
func FirstNodes(td spiffeid.TrustDomain, nodes, shared []string, ttl time.Duration) ([]Request, error) {
	var requests []Request
	for _, node := range nodes {
		id, address, named := strings.Cut(node, "=")
		if !named {
			host, _, err := splitAddress(node)
			if err != nil {
				return nil, err
			}
			if net.ParseIP(host) != nil {
				return nil, fmt.Errorf("node %s needs an ID, as in node1=%[1]s", node)
			}
			id, _, _ = strings.Cut(strings.ToLower(host), ".")
			address = node
		}
		r, err := NewRequest(td, "/hexr/node/"+id, ttl)
		if err != nil {
			return nil, err
		}
		if err := r.SetHosts(append([]string{address}, shared...)); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(requests, func(other Request) bool { return other.id == r.id || other.address == r.address }) {
			return nil, fmt.Errorf("node %s has the same ID or address as another node", node)
		}
		r.token = true
		requests = append(requests, r)
	}
	return requests, nil
}

// SetHosts sets a node's names, each as HOST[:PORT]. The node advertises the first, which defaults to its ID. Other identities get
// no host names, because clients that verify only those would accept them as nodes.
func (r *Request) SetHosts(hosts []string) error {
	switch isNode := r.isNode(); {
	case !isNode && len(hosts) > 0:
		return errors.New("only a node's certificate can have host names")
	case isNode && len(hosts) == 0:
		hosts = []string{r.caller.Name}
	}
	for i, address := range hosts {
		host, port, err := splitAddress(address)
		if err != nil {
			return err
		}
		if r.hosts = append(r.hosts, host); i == 0 {
			r.address = net.JoinHostPort(host, port)
		}
	}
	return nil
}

func splitAddress(address string) (host, port string, err error) {
	if host, port, err = net.SplitHostPort(address); err != nil {
		host, port = strings.Trim(address, "[]"), defaultPort
	}
	ip := net.ParseIP(host)
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 || ip.IsUnspecified() || ip == nil && !hostName.MatchString(host) {
		return "", "", fmt.Errorf("%q is not an address that others can dial: use HOST or HOST:PORT", address)
	}
	return host, port, nil
}

// nodeConfig is a config file for `hexrd start`.
type nodeConfig struct {
	Bind      string    `yaml:"bind"`
	Advertise string    `yaml:"advertise"`
	Join      []string  `yaml:"join,flow"`
	Cert      string    `yaml:"cert"`
	Key       string    `yaml:"key"`
	Bundle    string    `yaml:"bundle"`
	TokenFile string    `yaml:"token_file"`
	DataDir   string    `yaml:"data_dir,omitempty"`
	Unseal    Unsealers `yaml:"unseal,omitempty,flow"`
}

// isTrial reports whether r is a node with a loopback address, which only this machine can reach.
func (r Request) isTrial() bool {
	host, _, _ := net.SplitHostPort(r.address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// config returns the config file of node r. A trial runs from its directory, and has a key file there unless it has an unsealer.
func (ca *CA) config(r Request, batch []Request) ([]byte, error) {
	join, err := Addresses(ca.dir)
	if err != nil {
		return nil, err
	}
	for _, other := range batch {
		if other.address != "" && !slices.Contains(join, other.address) {
			join = append(join, other.address)
		}
	}
	_, port, _ := net.SplitHostPort(r.address)
	c, dir := nodeConfig{Bind: ":" + port, Advertise: r.address, Join: join, Unseal: r.unseal}, installDir
	if r.isTrial() {
		if dir, err = filepath.Abs(filepath.Join(ca.dir, r.Name)); err != nil {
			return nil, err
		}
		c.Bind, c.DataDir = r.address, filepath.Join(dir, "data")
		if len(c.Unseal) == 0 {
			c.Unseal = Unsealers{"file:" + filepath.Join(dir, "wrapper.key")}
		}
	}
	c.Cert, c.Key = filepath.Join(dir, CertFile), filepath.Join(dir, KeyFile)
	c.Bundle, c.TokenFile = filepath.Join(dir, BundleFile), filepath.Join(dir, tokenFile)
	return yaml.Marshal(c)
}

// Addresses returns what the nodes in a directory advertise.
func Addresses(dir string) (addresses []string, err error) {
	for _, name := range holding(dir, configFile) {
		address, err := advertised(filepath.Join(dir, name))
		if err != nil {
			return nil, err
		}
		if address != "" {
			addresses = append(addresses, address)
		}
	}
	return addresses, nil
}

func advertised(nodeDir string) (string, error) {
	file := filepath.Join(nodeDir, configFile)
	data, err := textfile.ReadRegular(file)
	if err != nil {
		return "", err
	}
	var c struct{ Advertise string }
	if err := yamlfile.Unmarshal(data, &c); err != nil {
		return "", fmt.Errorf("%s: %w", file, err)
	}
	return c.Advertise, nil
}

// JoinTokens returns the hashes of the join tokens in a directory.
func JoinTokens(dir string) (tokens []*hexrv1.InitialToken, err error) {
	for _, node := range holding(dir, tokenFile) {
		file := filepath.Join(dir, node, tokenFile)
		data, err := textfile.ReadRegular(file)
		if err != nil {
			return nil, err
		}
		hash, err := jointoken.Hash(strings.TrimSpace(string(data)))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		tokens = append(tokens, &hexrv1.InitialToken{NodeId: node, Hash: hash[:]})
	}
	if len(tokens) == 0 {
		return nil, fmt.Errorf("%s contains no NODE/%s: name the directory of `hexrd cert init --nodes`", dir, tokenFile)
	}
	return tokens, nil
}

// Operator returns the directory of the only operator. It doesn't choose among several, because the audit log names who acted.
func Operator(dir string) (string, error) {
	certs, err := List(dir)
	if err != nil {
		return "", err
	}
	certs = slices.DeleteFunc(certs, func(c Certificate) bool { return c.caller.Class != fsm.ClassOperator })
	if len(certs) != 1 {
		return "", fmt.Errorf("%s contains %d operator certificates: set --cert, --key and --bundle to yours", dir, len(certs))
	}
	return certs[0].Dir, nil
}
