package sandbox

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/hexrdev/hexrd/internal/bounded"
)

const (
	// The sidecar leaves refused services in these files, for the report at exit.
	unlistedFile, privateFile = "refused", "refused-private"

	maxRefused = 20
)

// Gate decides which services (HOST:PORT) the program may reach without a placeholder. It is safe for concurrent use.
type Gate struct {
	plan       *Plan
	ofThisRun  []string
	remembered func() []string

	mu      sync.Mutex
	refused map[string][]string // by file
}

// NewGate returns a gate that asks for the project's remembered --reach at each decision.
func (p *Plan) NewGate(remembered func() []string) *Gate {
	g := &Gate{plan: p, remembered: remembered, refused: map[string][]string{}}
	g.ofThisRun = slices.DeleteFunc(slices.Clone(p.Reach), g.Allows)
	return g
}

// Allows reports whether the program may reach a service now. An earlier refusal then needs no report.
func (g *Gate) Allows(service string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	allowed := slices.Contains(g.ofThisRun, service) || slices.ContainsFunc(g.remembered(), func(text string) bool {
		host, port, err := parseService(text)
		return err == nil && net.JoinHostPort(host, port) == service && !IsLocal(text)
	})
	if i := slices.Index(g.refused[unlistedFile], service); allowed && i >= 0 {
		g.record(unlistedFile, slices.Delete(g.refused[unlistedFile], i, i+1))
	}
	return allowed
}

// Refused notes a service for the report at exit.
func (g *Gate) Refused(service string) {
	host, port, err := parseService(service) // the program chose this text, and the user may paste it into a shell
	if err != nil {
		return
	}
	file := unlistedFile
	if service = net.JoinHostPort(host, port); g.Allows(service) {
		file = privateFile
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if known := g.refused[file]; len(known) < maxRefused && !slices.Contains(known, service) {
		g.record(file, append(known, service))
	}
}

func (g *Gate) record(file string, services []string) {
	g.refused[file] = services
	_ = os.WriteFile(filepath.Join(g.plan.Dir, file), []byte(strings.Join(services, "\n")), 0o600)
}

// refusals returns advice about what the gate noted.
func (p *Plan) refusals() (advice []string) {
	read := func(file string) []string {
		text, _ := bounded.ReadFile(filepath.Join(p.Dir, file), bounded.StateFile)
		return distinct(strings.Fields(string(text)))
	}
	for _, service := range read(privateFile) {
		advice = append(advice, "the sandbox refused "+service+", which has a private address. To allow its network, set HEXRD_PRIVATE=CIDR")
	}
	if unlisted := read(unlistedFile); len(unlisted) > 0 {
		advice = append(advice, "the sandbox refused requests. To allow the hosts that you trust, run `hexrd project allow --reach "+
			strings.Join(flagValues(unlisted), ",")+"`")
	}
	return advice
}
