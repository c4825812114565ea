package caller

import (
	"cmp"
	"context"
	"strings"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/internal/dev"
)

// Class is the kind of identity that a command needs.
type Class string

const (
	Agent       Class = "agent"
	Provisioner Class = "provisioner"
	Auditor     Class = "auditor"
	Operator    Class = "operator"
	Backup      Class = "backup"
	Broker      Class = "broker"
	Keysync     Class = "keysync"
	Witness     Class = "witness"
	Lister      Class = "lister"  // the agent, which sees what its program gets; an operator for other owners' secrets
	Writer      Class = "writer"  // the agent if it may make the change, or else a provisioner
	Console     Class = "console" // an operator, who gets the dev cluster outside a project too
)

const projectOperator = "/hexr/operator/dev"

// Secret is what a command says about the secrets that it works on. All fields are optional.
type Secret struct {
	Path, Scope string
	Owner       string // TENANT or TENANT/AGENT
	Provisioned bool   // the command sets what only a provisioner may set
	AllScopes   bool   // the command includes every narrower scope
}

// projectCall is a command that runs in a remembered project.
type projectCall struct {
	control *dev.Control // nil: choose without asking the cluster
	agent   string
	Secret
}

// identity returns the project's identity of a class.
func (p projectCall) identity(ctx context.Context, class Class) (string, error) {
	switch {
	case class == Console:
		return projectOperator, nil
	case class == Provisioner, p.AllScopes:
		return p.provisioner(), nil
	case class == Lister && p.owner() != p.agent:
		return projectOperator, nil
	case class == Agent, class == Lister:
		return p.reader(), nil
	case class == Broker:
		return p.inTenant(Broker), nil
	case class == Writer:
		return p.writer(ctx)
	}
	return "/hexr/" + string(class) + "/dev", nil
}

// owner returns the agent or tenant whose secrets the command names.
func (p projectCall) owner() string { return cmp.Or(p.Owner, AgentOf(p.Scope), p.agent) }

// reader is the project's agent, in the role that the scope names. No other role may read that scope.
func (p projectCall) reader() string {
	role := p.Scope[strings.LastIndex(p.Scope, "/")+1:]
	if role == "" || notInNames.MatchString(role) || p.owner() != p.agent {
		return p.agent
	}
	return p.agent + "/" + role
}

// writer is the agent if it may make the change. After a provisioner's put, the program could no longer update its own secret.
func (p projectCall) writer(ctx context.Context) (string, error) {
	// Listing another role's scope as main would leave a denial in the audit.
	if p.owner() != p.agent || p.Provisioned || p.reader() != p.agent && p.reader() != p.agent+"/main" {
		return p.provisioner(), nil
	}
	if p.control == nil {
		return p.agent, nil
	}
	c, err := p.control.Client(ctx, p.agent)
	if err != nil {
		return "", err
	}
	defer func() { _ = c.Close() }()
	scopes := []string{""}
	if p.Scope != "" {
		scopes = append(scopes, p.Scope)
	}
	for _, scope := range scopes {
		for s, err := range c.List(ctx, client.ListOptions{Prefix: p.Path, Scope: scope, IncludeDeleted: true}) {
			// An agent that can't list may be blocked. If the cause is another, the command's own call reports it.
			if err != nil || s.GetPath() == p.Path && (s.GetByProvisioner() || s.GetBinding() != nil) {
				return p.provisioner(), nil
			}
		}
	}
	return p.agent, nil
}

func (p projectCall) provisioner() string { return p.inTenant(Provisioner) }

func (p projectCall) inTenant(class Class) string {
	tenant, _, _ := strings.Cut(p.owner(), "/")
	return "/hexr/" + string(class) + "/" + tenant + "/dev"
}

func classOf(id string) Class {
	if rest, isStaff := strings.CutPrefix(id, "/hexr/"); isStaff {
		class, _, _ := strings.Cut(rest, "/")
		return Class(class)
	}
	return Agent
}
