package fsm

import "strings"

// Class is the kind of a caller. Each ID has exactly one class.
type Class uint8

// The classes of callers.
const (
	ClassAgent Class = iota + 1
	ClassProvisioner
	ClassOperator
	ClassAuditor
	ClassTenantAuditor // sees the audit rows of one tenant
	ClassNode
	ClassBroker
	ClassScraper
	ClassWitness // takes checkpoints to witnesses
	ClassKeysync // fetches the OIDC issuers' keys
	ClassBackup  // takes backups
)

// Level returns the feature level that callers of the class need.
func (c Class) Level() uint32 {
	switch c {
	case ClassKeysync:
		return 1
	case ClassBackup:
		return 2
	}
	return 0
}

func (c Class) String() string {
	switch c {
	case ClassAgent:
		return "agent"
	case ClassProvisioner:
		return "provisioner"
	case ClassOperator:
		return "operator"
	case ClassAuditor, ClassTenantAuditor:
		return "auditor"
	case ClassNode:
		return "node"
	case ClassBroker:
		return "broker"
	case ClassScraper:
		return "scraper"
	case ClassWitness:
		return "witness"
	case ClassKeysync:
		return "keysync"
	case ClassBackup:
		return "backup"
	}
	return "unknown"
}

const (
	scheme     = "spiffe://"
	maxSegment = 63

	// MainProcess is the default process of an agent, and its supervisor.
	MainProcess = "main"
)

// Caller is who makes an access: a SPIFFE ID of the cluster's trust domain,
// parsed once and compared bytewise.
type Caller struct {
	ID          string
	TrustDomain string
	Class       Class
	Tenant      string // agents, provisioners, brokers and auditors of one tenant
	Agent       string // agents
	Process     string // agents
	Name        string // all others; of a node its node ID
	Rule        uint32 // the identity rule that mapped the ID; 0: the ID has one of hexrd's own forms
}

// TakenFor returns the caller's identity in hexrd's own ID form. It differs from ID if an identity rule mapped the caller.
func (c Caller) TakenFor() string {
	switch c.Class {
	case ClassAgent:
		return scheme + c.TrustDomain + "/agent/" + c.Tenant + "/" + c.Agent + "/" + c.Process
	case ClassProvisioner, ClassBroker, ClassTenantAuditor:
		return scheme + c.TrustDomain + "/hexr/" + c.Class.String() + "/" + c.Tenant + "/" + c.Name
	}
	return scheme + c.TrustDomain + "/hexr/" + c.Class.String() + "/" + c.Name
}

// NodeSPIFFEID is the ID of a node.
func NodeSPIFFEID(trustDomain, nodeID string) string {
	return Caller{TrustDomain: trustDomain, Class: ClassNode, Name: nodeID}.TakenFor()
}

// ParseCaller reads an ID of that trust domain, or returns ErrCaller. Nothing is
// normalised.
func ParseCaller(id, trustDomain string) (Caller, error) {
	rest, ok := strings.CutPrefix(id, scheme+trustDomain+"/")
	if !ok || trustDomain == "" {
		return Caller{}, ErrCaller
	}
	c := Caller{ID: id, TrustDomain: trustDomain}
	parts := make([]string, 0, 4)
	for p := range strings.SplitSeq(rest, "/") {
		if !validSegment(p) {
			return Caller{}, ErrCaller
		}
		parts = append(parts, p)
	}
	switch {
	case len(parts) == 4 && parts[0] == "agent":
		c.Class, c.Tenant, c.Agent, c.Process = ClassAgent, parts[1], parts[2], parts[3]
	case len(parts) == 4 && parts[0] == "hexr" && parts[1] == "provisioner":
		c.Class, c.Tenant, c.Name = ClassProvisioner, parts[2], parts[3]
	case len(parts) == 4 && parts[0] == "hexr" && parts[1] == "broker":
		c.Class, c.Tenant, c.Name = ClassBroker, parts[2], parts[3]
	case len(parts) == 4 && parts[0] == "hexr" && parts[1] == "auditor":
		c.Class, c.Tenant, c.Name = ClassTenantAuditor, parts[2], parts[3]
	case len(parts) == 3 && parts[0] == "hexr" && parts[1] == "operator":
		c.Class, c.Name = ClassOperator, parts[2]
	case len(parts) == 3 && parts[0] == "hexr" && parts[1] == "auditor":
		c.Class, c.Name = ClassAuditor, parts[2]
	case len(parts) == 3 && parts[0] == "hexr" && parts[1] == "scraper":
		c.Class, c.Name = ClassScraper, parts[2]
	case len(parts) == 3 && parts[0] == "hexr" && parts[1] == "witness":
		c.Class, c.Name = ClassWitness, parts[2]
	case len(parts) == 3 && parts[0] == "hexr" && parts[1] == "keysync":
		c.Class, c.Name = ClassKeysync, parts[2]
	case len(parts) == 3 && parts[0] == "hexr" && parts[1] == "backup":
		c.Class, c.Name = ClassBackup, parts[2]
	case len(parts) == 3 && parts[0] == "hexr" && parts[1] == "node" && ValidNodeID(parts[2]):
		c.Class, c.Name = ClassNode, parts[2]
	default:
		return Caller{}, ErrCaller
	}
	return c, nil
}

// validSegment: 1 to 63 of [A-Za-z0-9._-], not "." or "..".
func validSegment(s string) bool { return len(s) <= maxSegment && validIDSegment(s) }

// validIDSegment reports whether SPIFFE allows s as a segment of an ID. The segments of a secret's path follow the same rule.
func validIDSegment(s string) bool {
	if s == "" || s == "." || s == ".." {
		return false
	}
	for i := range len(s) {
		if !wordByte(s[i]) {
			return false
		}
	}
	return true
}

func wordByte(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '.' || c == '_' || c == '-'
}

// ValidNodeID reports whether a node may have this ID: it is a DNS label in lower case.
func ValidNodeID(s string) bool {
	if s == "" || len(s) > maxSegment || s[0] == '-' || s[len(s)-1] == '-' {
		return false
	}
	for i := range len(s) {
		c := s[i]
		if c != '-' && (c < 'a' || c > 'z') && (c < '0' || c > '9') {
			return false
		}
	}
	return true
}
