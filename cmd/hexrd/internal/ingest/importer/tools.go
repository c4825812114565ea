package importer

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

// shape is the JSON that a secret tool prints. Read as names and values, its metadata would become secrets.
type shape struct {
	members string // that identify it; see object.has
	read    func(object) []Entry
	advice  string // without read: what it is, and what to run instead
}

const (
	toImport = " | hexrd import --from json -`"
	toPut    = " | hexrd put NAME`"

	vaultAdvice     = "an answer from Vault: use `hexrd import --from vault MOUNT/PATH`"
	awsAdvice       = "AWS metadata without values: use `aws secretsmanager batch-get-secret-value --secret-id-list NAME..." + toImport
	googleAdvice    = "from Google Secret Manager: use `gcloud secrets versions access latest --secret NAME" + toPut
	manifestAdvice  = "a Kubernetes manifest: use --from kubernetes"
	terraformAdvice = "Terraform's state: use `terraform output -json" + toImport
	consulAdvice    = "a Consul export, whose values are in base64: if they are all text, use " +
		"`jq 'map(select(.key[-1:] != \"/\") | {key, value: (.value | @base64d)})' FILE" + toImport
	bitwardenAdvice = "from Bitwarden's password manager: use `bw get password ITEM" + toPut
)

// documentShapes match a whole input, or an item of a list. The first match wins.
var documentShapes = []shape{
	{members: "Name SecretString", read: awsSecret},
	{members: "Name SecretBinary", read: awsSecret},
	{members: "SecretValues[]", read: awsPage("SecretValues", awsSecret)},
	{members: "Parameters[].Name", read: awsPage("Parameters", awsParameter)},
	{members: "Parameter.Name", read: func(o object) []Entry { return awsParameter(objectOf(o["Parameter"])) }},
	{members: "Name Value Type Version", read: awsParameter},
	{members: "attributes.recoveryLevel name value", read: pair("name", "value")}, // az keyvault secret show
	{members: "organizationId key value", read: pair("key", "value")},             // bws secret get

	{members: "SecretList[]", advice: awsAdvice},
	{members: "ARN Name LastChangedDate", advice: awsAdvice},
	{members: "attributes.recoveryLevel", advice: "Azure Key Vault metadata: use `az keyvault secret show --vault-name VAULT --name NAME" + toImport},
	{members: "name payload.data", advice: googleAdvice},
	{members: "name createTime etag", advice: googleAdvice},
	{members: "type private_key_id private_key client_email", advice: "a Google service account key, which is one secret: use `hexrd put NAME < FILE`"},
	{members: "lease_duration data", advice: vaultAdvice},
	{members: "data metadata.created_time", advice: vaultAdvice},
	{members: "apiVersion kind metadata", advice: manifestAdvice},
	{members: "apiVersion kind items[]", advice: manifestAdvice},
	{members: "title category vault.id", advice: "a 1Password item: use `op read --no-newline op://VAULT/ITEM/FIELD" + toPut},
	{members: "name type favorite", advice: bitwardenAdvice},
	{members: "encrypted items[]", advice: bitwardenAdvice},
	{members: "encrypted encKeyValidation_DO_NOT_EDIT", advice: bitwardenAdvice},
	{members: "projects[] secrets[].key", advice: "a Bitwarden Secrets Manager export: use `bws secret list" + toImport},
	{members: "secrets[].secretKey", advice: "an answer from Infisical's API: use `infisical export --format json" + toImport},
	{members: "secrets success", advice: "an answer from Doppler's API: use `doppler secrets download --no-file" + toImport},
	{members: "terraform_version lineage", advice: terraformAdvice},
	{members: "terraform_version format_version", advice: terraformAdvice},
	{members: "sops.mac", advice: "encrypted: use `sops decrypt FILE" + toImport},
}

// toolMembers are the members of the documents that are read. Any other is the user's own secret.
var toolMembers = strings.Fields(`ARN CreatedDate Name SecretBinary SecretString VersionId VersionStages SecretValues Errors NextToken ResponseMetadata $metadata
	Parameter Parameters InvalidParameters DataType LastModifiedDate Selector SourceResult Type Value Version
	attributes contentType id kid managed name previousVersion tags value
	object organizationId projectId key note creationDate revisionDate`)

// itemShapes match an item of a list. As a whole input, each of the first five would be several secrets.
var itemShapes = append([]shape{
	{members: "key flags value", advice: consulAdvice},
	{members: "key value", read: pair("key", "value")},
	{members: "name value", read: pair("name", "value")},
	{members: "secretKey secretValue", read: pair("secretKey", "secretValue")},
	{members: "Name Value", read: awsParameter},
}, documentShapes...)

// readShape reads an object that has one of the shapes.
func readShape(shapes []shape, o object) (_ []Entry, known bool, _ error) {
	switch i := slices.IndexFunc(shapes, func(s shape) bool { return o.has(s.members) }); {
	case i < 0:
		return nil, false, nil
	case shapes[i].read == nil:
		return nil, true, fmt.Errorf("this is %s", shapes[i].advice)
	default:
		return shapes[i].read(o), true, nil
	}
}

// unwrap removes the metadata that `doppler secrets --json` and `terraform output -json` put around each value.
func unwrap(value rawJSON) rawJSON {
	switch o := objectOf(value); {
	case o.has("computed note"), o.has("computed computedVisibility"):
		return o["computed"]
	case o.has("sensitive type value") && len(o) == 3:
		return o["value"]
	}
	return value
}

func pair(name, value string) func(object) []Entry {
	return func(o object) []Entry { return []Entry{jsonEntry(textOf(o[name]), o[value])} }
}

const maxAWSValue = 64 << 10

func awsSecret(o object) []Entry {
	e := jsonEntry(textOf(o["Name"]), o["SecretString"])
	if len(o["SecretBinary"]) > maxEncoded {
		e.Err = errTooLarge
	}
	if encoded := textOf(o["SecretBinary"]); encoded != "" {
		value, err := base64.StdEncoding.DecodeString(encoded)
		return []Entry{{Path: e.Path, Value: value, Err: err}}
	}
	if len(e.Value) <= maxAWSValue {
		pairs := jsonEntry(e.Path, e.Value)                                                                          // as the console saves keys and values
		unwrapped := len(pairs.Fields) == 1 && (pairs.Fields["value"] != nil || pairs.Fields["value_base64"] != nil) // as from Vault
		if len(pairs.Fields) > 0 && !unwrapped {
			return []Entry{pairs}
		}
	}
	return []Entry{e}
}

var kmsCiphertext = lazyregexp.New(`^(AQ[EI]CAH|AYAD)[A-Za-z\d+/]{100,}=*$`)

func awsParameter(o object) []Entry {
	e := jsonEntry(textOf(o["Name"]), o["Value"])
	if !o.has("Value") || textOf(o["Type"]) != "String" && kmsCiphertext().Match(e.Value) {
		e.Err = errors.New("its value is encrypted or missing: use `aws ssm get-parameters-by-path --path / --recursive --with-decryption`")
	}
	return []Entry{e}
}

// awsPage reads a list. What AWS left out of it becomes an invalid entry, so that a partial import is a choice.
func awsPage(list string, read func(object) []Entry) func(object) []Entry {
	return func(o object) (entries []Entry) {
		for _, item := range listOf(o[list]) {
			entries = append(entries, read(objectOf(item))...)
		}
		missing := listOf(o["InvalidParameters"])
		for _, failure := range listOf(o["Errors"]) {
			missing = append(missing, objectOf(failure)["SecretId"])
		}
		for _, name := range missing {
			entries = append(entries, Entry{Path: textOf(name), Err: errors.New("AWS did not return it: check its name and your permissions")})
		}
		if textOf(o["NextToken"]) != "" {
			entries = append(entries, Entry{Path: "NextToken", Err: errors.New("AWS has more pages: import each of them")})
		}
		return entries
	}
}

// object is a JSON object whose members are not decoded yet.
type object map[string]rawJSON

// These return the zero value for JSON of another type, and for a string that is too large.
var objectOf, listOf, textOf = decoded[object], decoded[[]rawJSON], decoded[string]

func decoded[T any](text rawJSON) (value T) {
	if len(text) <= maxEncoded || text[0] != '"' { // Unmarshal copies a string with escapes before it checks the type
		_ = json.Unmarshal(text, &value)
	}
	return value
}

// has reports whether all of the space-separated members exist. a.b is a member of a; a[] is a list; a[].b is a member of its
// first item, if it has one.
func (o object) has(members string) bool {
	for member := range strings.FieldsSeq(members) {
		outer, inner, _ := strings.Cut(member, ".")
		name, isList := strings.CutSuffix(outer, "[]")
		value, ok := o[name]
		if !ok || isList && value[0] != '[' {
			return false
		}
		if isList {
			items := listOf(value)
			if len(items) == 0 {
				continue
			}
			value = items[0]
		}
		if inner != "" && !objectOf(value).has(inner) {
			return false
		}
	}
	return true
}
