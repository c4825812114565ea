package dotenv

import (
	"fmt"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
	"github.com/hexrdev/hexrd/internal/shell"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// foreign is text that stands for a secret which another tool holds.
type foreign struct {
	pattern lazyregexp.Regexp
	what    string
	command string // resolves it; FILE and NAME are filled in
}

func importOf(command string) string { return "hexrd run --import <(" + command + ") -- true" }
func putOf(command string) string    { return command + " | hexrd put NAME" }

var foreignValues = []foreign{
	{lazyregexp.New("^[`“‘]?op://|\\{\\{ *op://"), "a 1Password reference", importOf("op inject -i FILE")},
	{lazyregexp.New(`^encrypted:[A-Za-z\d+/]{8}`), "encrypted by dotenvx", importOf("dotenvx decrypt -f FILE --stdout")},
	{lazyregexp.New(`^ENC\[AES256_GCM,`), "encrypted by SOPS", importOf("sops -d --input-type dotenv --output-type dotenv FILE")},
	{lazyregexp.New(`^(secret)?ref\+\w+://`), "a vals reference", putOf("vals get REFERENCE")},
	{lazyregexp.New(`^vault:v\d+:`), "encrypted by Vault", putOf("vault write -field=plaintext transit/decrypt/KEY ciphertext=VALUE | base64 -d")},
	{lazyregexp.New(`^vault:(//|[\w./-]+#)`), "a Vault reference", putOf("vault kv get -field=FIELD PATH")},
	{lazyregexp.New(`^(berglas|sm)://`), "a Berglas or Secret Manager reference", putOf("berglas access REFERENCE")},
	{lazyregexp.New(`^keeper://`), "a Keeper reference", putOf("ksm secret notation REFERENCE")},
	{lazyregexp.New(`^@Microsoft\.KeyVault\(`), "an Azure Key Vault reference", putOf("az keyvault secret show --id URL --query value -o tsv")},
	{lazyregexp.New(`\{\{resolve:secretsmanager:`), "an AWS Secrets Manager reference",
		putOf("aws secretsmanager get-secret-value --secret-id ID --query SecretString --output text")},
	{lazyregexp.New(`\{\{resolve:ssm`), "an AWS Parameter Store reference",
		putOf("aws ssm get-parameter --name ID --with-decryption --query Parameter.Value --output text")},
}

var foreignFiles = []foreign{
	{lazyregexp.New(`^\$ANSIBLE_VAULT;`), "encrypted by Ansible Vault", importOf("ansible-vault view FILE")},
	{lazyregexp.New(`^(age-encryption\.org/|-----BEGIN AGE ENCRYPTED)`), "encrypted by age", importOf("age -d -i KEY FILE")},
	{lazyregexp.New(`^-----BEGIN PGP MESSAGE`), "encrypted by GnuPG", importOf("gpg -d FILE")},
	{lazyregexp.New(`^\x00GITCRYPT`), "encrypted by git-crypt", "git-crypt unlock"},
	{lazyregexp.New(`^\s*(\[\s*)?\{\s*"`), "JSON", "hexrd import --from json FILE"},
	{lazyregexp.New(`^(---\n)?apiVersion: `), "a Kubernetes manifest", "hexrd import --from kubernetes FILE"},
}

// CheckResolved fails if the value is another tool's reference or ciphertext. An import would store that over a working key.
func (v Variable) CheckResolved() error {
	for _, f := range foreignValues {
		if f.pattern.MatchString(v.Value) {
			command := strings.NewReplacer("FILE", shell.Word(v.At.File), "NAME", v.Name).Replace(f.command)
			return fmt.Errorf("%s: %s is %s. Import the real value with `%s`", v.At, v.Name, f.what, command)
		}
	}
	return nil
}

// Unresolved says which tool's reference or ciphertext a value is, or returns "".
func Unresolved(value []byte) string {
	if i := slices.IndexFunc(foreignValues, func(f foreign) bool { return f.pattern().Match(value) }); i >= 0 {
		return foreignValues[i].what
	}
	return ""
}

// checkReadable fails if a whole file is encrypted, has another format, or is not UTF-8.
func checkReadable(file, text string) error {
	for _, f := range foreignFiles {
		if f.pattern.MatchString(text) {
			return fmt.Errorf("%s is %s: use `%s`", file, f.what, strings.Replace(f.command, "FILE", shell.Word(file), 1))
		}
	}
	if err := textfile.CheckUTF8([]byte(text)); err != nil {
		return fmt.Errorf("%s: %w", hexrv1.Printable(file), err)
	}
	return nil
}
