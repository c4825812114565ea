package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/testcluster"
)

const (
	importFields = "import --from json - --replace"
	dbWithFields = `{"db": {"user": "app", "password": "old"}}`
	noVerdict    = "exit${IFS}75" // keyHolder splits commands at spaces
)

func TestRandomRotationSparesFields(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	bot, ann := newKeyHolder(t, c, "/agent/acme/bot/main"), newKeyHolder(t, c, "/hexr/provisioner/acme/ann")
	bot.exits(0, importFields, dbWithFields)
	refusal := bot.exits(exit.Precondition, "rotate db --length 32", "")
	ann.exits(exit.Precondition, "rotate db --bytes 32 --agent acme/bot", "")
	writer := newKeyHolder(t, c, "/agent/acme/bot/writer")
	writer.exits(0, importFields+" --scope writer", dbWithFields)
	writer.exits(exit.Precondition, "rotate db --length 32 --scope writer", "")
	bot.says("get db --field password", "", 1, "^old$")
	bot.says("describe db", "", 1, "\nfields   yes")

	advice := regexp.MustCompile("`hexrd (rotate db --file .*)`").FindStringSubmatch(refusal)
	if advice == nil {
		t.Fatalf("the refusal recommends nothing: %s", refusal)
	}
	file := filepath.Join(t.TempDir(), "db.json")
	if err := os.WriteFile(file, []byte(`{"db": {"user": "app", "password": "new"}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	pasted := strings.NewReplacer("'", "", "FILE", file)
	keyHolder{t: t}.says(pasted.Replace(advice[1]), "", 1, "dropped the fields that db had in version 1")
	bot.says("describe db", "", 0, "fields")
}

// The service may have the staged value already, and only a random rotation resumes it.
func TestInterruptedRotationOfFieldsCanFinish(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	bot, ann := newKeyHolder(t, c, "/agent/acme/bot/main"), newKeyHolder(t, c, "/hexr/provisioner/acme/ann")
	bot.exits(0, importFields, dbWithFields)
	bot.exits(exit.Failed, "rotate db --lease 1s --verify "+noVerdict, "staged")
	testcluster.Until(t, "the lease to expire", func() bool {
		ann.exits(exit.Precondition, "rotate db --length 32 --agent acme/bot", "")
		var out strings.Builder
		return execute(t.Context(), strings.Fields("rotate db --length 32"+bot.flags), nil, &out, &out) != exit.Conflict
	})
	bot.says("get db", "", 1, "^staged$")
}

func TestPutNamesWhatItDrops(t *testing.T) {
	t.Parallel()
	c := testcluster.Start(t, 1)
	bot, ann := newKeyHolder(t, c, "/agent/acme/bot/main"), newKeyHolder(t, c, "/hexr/provisioner/acme/ann")
	bot.exits(0, importFields, dbWithFields)
	for _, other := range []string{"d", "db --scope writer"} {
		bot.says("put "+other, "v", 0, "warning")
	}
	bot.says("put db --label owner=ann --label env=dev --label hexrd-kind=setting", "v", 1, "dropped the fields that db had in version 1")
	bot.says("put db --label env=prod", "v", 1, `dropped labels that db had in version 2: owner=ann\. `)
	bot.says("rotate db", "v", 0, "warning")
	bot.says("put db --label env=\x1b[2J", "v", 0, "warning")
	ann.says("put db --agent acme/bot", "v", 1, "dropped labels .*: env=[^\x1b]+2J")
	newKeyHolder(t, c, "/hexr/auditor/ben").says("audit query", "", 0, "denied|not.found")
}
