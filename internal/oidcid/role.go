package oidcid

import (
	"cmp"
	"path"
	"regexp"
	"strings"
)

// Role is a role of an agent, as which a person may run programs.
type Role struct{ Tenant, Agent, Name string }

var roleText = regexp.MustCompile(`^([\w.-]{1,63})/([\w.-]{1,63})(?:/([\w.-]{1,63}))?$`)

// ParseRole reads TENANT/AGENT/ROLE, or TENANT/AGENT for the role main.
func ParseRole(text string) (r Role, ok bool) {
	parts := roleText.FindStringSubmatch(text)
	if parts == nil || path.Clean("/"+text) != "/"+text { // a name is never "." or ".."
		return Role{}, false
	}
	return Role{parts[1], parts[2], cmp.Or(parts[3], "main")}, true
}

// RoleOf is ParseRole for a class, which starts with agent/. It reports false for a person's other classes.
func RoleOf(class string) (r Role, ok bool) {
	text, isAgent := strings.CutPrefix(class, "agent/")
	if !isAgent {
		return Role{}, false
	}
	return ParseRole(text)
}

// IsRole reports whether a person's class is a role of an agent.
func IsRole(class string) bool {
	_, ok := RoleOf(class)
	return ok
}

// Class returns the class of a person who has this role.
func (r Role) Class() string { return "agent/" + r.String() }

// String returns TENANT/AGENT/ROLE.
func (r Role) String() string { return r.Tenant + "/" + r.Agent + "/" + r.Name }
