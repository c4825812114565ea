package oidc

import (
	"strings"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

// claims is a token's payload.
type claims map[string]any

// text returns a claim that is a string, or else "". Further names descend into objects.
func (c claims) text(name string, nested ...string) string {
	if len(nested) > 0 {
		inner, _ := c[name].(map[string]any)
		return claims(inner).text(nested[0], nested[1:]...)
	}
	s, _ := c[name].(string)
	return s
}

// kind says how one kind of issuer names its callers.
type kind struct {
	owner string                                   // the claim that must equal the issuer's owner ID
	path  func(claims, *fsmpb.OIDCIssuer) []string // the ID's segments after oidc/NAME; a missing claim gives an empty one
	needs string                                   // the claims that path reads, for errors
}

var kinds = map[string]kind{
	"kubernetes":  {"", kubernetesPath, "kubernetes.io, with a namespace and a service account"},
	"github":      {"repository_owner_id", githubPath, "repository_id, event_name and ref"},
	"gitlab":      {"namespace_id", gitlabPath, "project_id, pipeline_source and ref_path"},
	"generic":     {"", func(c claims, _ *fsmpb.OIDCIssuer) []string { return []string{c.text("sub")} }, "sub"},
	oidcid.People: {"", personPath, "sub"},
}

func kubernetesPath(c claims, _ *fsmpb.OIDCIssuer) []string {
	return []string{"ns", c.text("kubernetes.io", "namespace"), "sa", c.text("kubernetes.io", "serviceaccount", "name")}
}

// githubPath ignores sub, whose format repositories can change, and names, which others can take over. A pull request comes
// first, because its job can name an environment, and pull_request_target has the base branch as its ref.
func githubPath(c claims, _ *fsmpb.OIDCIssuer) []string {
	repository, event := c.text("repository_id"), c.text("event_name")
	switch {
	case event == "":
		return []string{""}
	case strings.HasPrefix(event, "pull_request"), strings.HasPrefix(c.text("ref"), "refs/pull/"):
		return []string{repository, "pr"}
	case c.text("environment") != "":
		return []string{repository, "env", c.text("environment")}
	}
	return []string{repository, "ref", c.text("ref")}
}

// gitlabPath uses ref_path, because ref is the same for a branch and a tag. A child pipeline does not say that it belongs to a
// merge request, but one from a fork runs in another project than its source.
func gitlabPath(c claims, _ *fsmpb.OIDCIssuer) []string {
	project, runsIn, source, ref := c.text("project_id"), c.text("job_project_id"), c.text("pipeline_source"), c.text("ref_path")
	switch {
	case source == "":
		return []string{""}
	case source == "merge_request_event", source == "external_pull_request_event",
		strings.HasPrefix(ref, "refs/merge-requests/"), runsIn != "" && runsIn != project:
		return []string{project, "mr"}
	case c.text("ref_protected") == "true":
		return []string{project, "protected", ref}
	}
	return []string{project, "unprotected", ref}
}
