package visibility

import (
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
)

// HidingWarning returns what a user who gives a secret this binding should know, or "".
func HidingWarning(secret string, b *hexrv1.Binding) string {
	if slices.ContainsFunc(b.GetTargets(), isNeon) {
		return "warning: Neon's HTTP and WebSocket driver (@neondatabase/serverless, @vercel/postgres) can't use the hidden " + secret + ". " +
			"Use a TCP driver such as pg, or put the URL again with --broker none (that needs the key: see docs/leaving.md)"
	}
	isLogin := func(t *hexrv1.Target) bool { return t.GetPlace() == hexrv1.Place_POSTGRES }
	verdict := Judge(Variable{Name: secret, Value: Unread})
	if len(b.GetTargets()) == 0 || b.GetExchange() != nil || slices.ContainsFunc(b.GetTargets(), isLogin) || verdict.Kind != Local && !verdict.Unsure {
		return ""
	}
	risk := " that anybody can guess"
	if !targets.Guessable(b) {
		risk = ", and gets wrong results"
	}
	return "warning: if a program signs, encrypts or compares with " + secret + ", or serves it to browsers, it now does so with a placeholder" + risk + ". " +
		"In that case, put the value again with --broker none (that needs the key: see docs/leaving.md)"
}

func isNeon(t *hexrv1.Target) bool {
	return t.GetPlace() == hexrv1.Place_POSTGRES && strings.HasSuffix(t.GetHost(), ".neon.tech")
}
