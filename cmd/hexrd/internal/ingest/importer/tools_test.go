package importer

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"
)

// toolOutputs has what is read from each input with --split, or a part of the error.
var toolOutputs = map[string]string{
	`{"ARN": "a", "Name": "prod/db", "SecretString": "one"}`:                         `prod/db="one" `,
	`{"ARN": "a", "Name": "db", "SecretString": "{\"u\": \"x\", \"port\": 1}"}`:      `db/port="1" db/u="x" `,
	`[{"Name": "a", "SecretBinary": "/wA="}, {"Name": "b", "SecretString": "null"}]`: `a="\xff\x00" b="null" `,
	`{"SecretValues": [{"Name": "a", "SecretString": "1.0"}], "Errors": []}`:         `a="1.0" `,
	`{"SecretValues": [], "Errors": [{"SecretId": "a"}]}`:                            `a: AWS did not return it`,
	`{"SecretValues": [], "NextToken": "hunter2"}`:                                   `more pages`,
	`{"SecretList": [{"ARN": "a", "Name": "db"}]}`:                                   `batch-get-secret-value`,

	`{"Parameter": {"Name": "a", "Type": "SecureString", "Value": "x"}}`: `a="x" `,
	`{"Parameters": [{"Name": "/a/b", "Value": "hunter2"}]}`:             `--map-names it becomes a/b`,
	`{"Parameters": [], "InvalidParameters": ["a"]}`:                     `a: AWS did not return it`,
	`{"Parameters": [{"Name": "a", "Type": "String"}]}`:                  `get-parameters-by-path`,
	`[{"Name": "a", "Value": "AQICAH` + strings.Repeat("h", 150) + `"}]`: `--with-decryption`,

	`{"attributes": {"recoveryLevel": "Purgeable"}, "name": "a", "value": "x"}`:   `a="x" `,
	`[{"attributes": {"recoveryLevel": "Purgeable"}, "name": "a"}]`:               `az keyvault secret show`,
	`{"id": "1", "organizationId": "2", "key": "a", "value": "x", "note": ""}`:    `a="x" `,
	`{"A": {"computed": "x", "computedVisibility": "masked", "note": ""}}`:        `A="x" `,
	`{"a": {"sensitive": true, "type": "string", "value": "x"}}`:                  `a="x" `,
	`{"name": "projects/1/secrets/a/versions/1", "payload": {"data": "hunter2"}}`: `gcloud secrets versions access`,
	`{"lease_duration": 0, "data": {"data": {"a": "hunter2"}}}`:                   `--from vault`,
	`{"apiVersion": "v1", "kind": "List", "items": []}`:                           `--from kubernetes`,
	`{"title": "a", "category": "LOGIN", "vault": {"id": "1"}, "fields": []}`:     `op read`,
	`[{"name": "a", "type": 1, "favorite": false, "login": {}}]`:                  `bw get password`,
	`{"secrets": [{"secretKey": "a", "secretValue": "hunter2"}]}`:                 `infisical export`,
	`{"a": "ENC[hunter2]", "sops": {"mac": "m"}}`:                                 `sops decrypt`,
	`{"format_version": "1.0", "terraform_version": "1", "values": {}}`:           `terraform output -json`,
	`[{"key": "a", "flags": 0, "value": "aHVudGVyMg=="}]`:                         `Consul export, whose values are in base64`,

	// A user's own names are not mistaken for a tool's.
	`{"Parameters": [{"Name": "a", "Value": "b"}], "c": "d"}`: `a="b" c="d" `,
	`{"Parameters": [], "c": "d"}`:                            `c="d" `,
	`{"apiVersion": "1", "kind": "OpenAI"}`:                   `apiVersion="1" kind="OpenAI" `,
	`{"Name": "a", "SecretString": "{\"value\":\"x\"}"}`:      `a="{\"value\":\"x\"}" `,
	`{"key": "a", "value": "b"}`:                              `key="a" value="b" `,
	`{"Parameters": [1], "SecretList": "a"}`:                  `Parameters="[1]" SecretList="a" `,
	`{"name": "a", "payload": "b", "sops": "c"}`:              `name="a" payload="b" sops="c" `,
}

func TestToolOutputs(t *testing.T) {
	for text, want := range toolOutputs {
		entries, err := ReadJSON(strings.NewReader(text))
		got := describe(entries, err, true)
		refused := !strings.Contains(got, `="`) && strings.Contains(got, want)
		if got != want && !refused || strings.Contains(got, "hunter2") {
			t.Errorf("%s:\ngot  %s\nwant %s", text, got, want)
		}
	}
}

func TestConsulAdviceDecodesAnExportWithFolders(t *testing.T) {
	if _, err := exec.LookPath("jq"); err != nil {
		t.Skip("it needs jq")
	}
	jq := exec.CommandContext(t.Context(), "jq", strings.Split(consulAdvice, "'")[1])
	jq.Stdin = strings.NewReader(`[{"key": "app/", "flags": 0, "value": ""}, {"key": "app/db", "flags": 0, "value": "b25l"}]`)
	decoded, err := jq.Output()
	if err != nil {
		t.Fatal(err)
	}
	entries, err := ReadJSON(bytes.NewReader(decoded))
	if got := describe(entries, err, true); got != `app/db="one" ` {
		t.Errorf("got %s", got)
	}
}
