package main

import (
	"strings"
	"testing"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

func TestDescribeShowsAStagedRotation(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	bot := newKeyHolder(t, c, "/agent/acme/bot/main")
	bot.exits(0, "put db", "old")
	bot.says("describe db", "", 0, "staged")
	bot.exits(exit.Failed, "rotate db --length 32 --verify "+noVerdict, "")
	for _, id := range []string{"/agent/acme/bot/writer", "/hexr/provisioner/acme/ann", "/hexr/operator/zoe"} {
		newKeyHolder(t, c, id).says("describe db --agent acme/bot", "", 1, `(?s)version  1,.*\nstaged   version 2, since \d`)
	}
	bot.exits(0, "put db", "given up")
	bot.says("describe db", "", 0, "staged")

	secret := &hexrv1.SecretInfo{Path: "db", Scope: "spiffe://hexr.cloud/agent/acme/bot/*"}
	if line := stagedLine(t.Context(), c.Client("/agent/acme/other/main"), secret); !strings.Contains(line, "staged   unknown: ") {
		t.Errorf("a caller that may not list the versions sees %q", line)
	}
}

func TestDescribeShowsARoleOnlyForACloudRole(t *testing.T) {
	t.Parallel()
	ann := newKeyHolder(t, testcluster.Start(t, 1), "/hexr/provisioner/acme/ann")
	ann.exits(0, "put db --agent acme/bot", "value")
	ann.says("describe db --agent acme/bot", "", 0, "\nrole ")
	ann.exits(0, "cloud put aws --role arn:aws:iam::123456789012:role/reports --agent acme/bot", "")
	ann.says("describe aws --agent acme/bot", "", 1, "\nrole     aws for .*role/reports")
}
