//go:build compat

package compat

import "testing"

// TestOldProjectIsCopied takes a project of 0.10.0 to another cluster. That release still runs both clusters.
func TestOldProjectIsCopied(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]string{"plain": "", "rewritten": "--rewrite", "proxy only": "--proxy=only --rewrite"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check := oldProject(t, shopFile+`"$old" run --import .env `+flags+` true; "$old" limit OPENAI_API_KEY --requests 5/day`)
			const production = `HEXR_DEV_DIR=~/prod "$old" `
			defer check(production+"dev stop", "")
			check(`"$old" run true; cd; `+production+`run --as team/shop true
				"$old" cert issue /hexr/provisioner/team/ann --name ann --dir prod/ca --ca-key prod/ca/ca-key.pem
				"$old" context add prod --identity prod/ca/ann --addr "$(`+production+`dev exec team/shop -- printenv HEXR_ADDR)"`, "context prod has")

			check(`"$new" --context prod import --from dev dev/shop --agent team/shop`+sayingYes(t), "OPENAI_API_KEY: version 2 [^\n]*, hidden")
			check(`"$new" --context prod describe OPENAI_API_KEY --agent team/shop`, "api.openai.com.*5/day")
			check(`for name in SESSION_SECRET PORT; do `+production+`dev exec team/shop -- "$old" get $name; done`, `^7f3a9c1e5b8d2046\s*80\s*$`)
		})
	}
}
