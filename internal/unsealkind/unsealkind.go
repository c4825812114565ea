// Package unsealkind describes the kinds of unsealers, for nodes and for the commands that prepare them. Package server/unseal
// implements them.
package unsealkind

import (
	"fmt"
	"strings"
)

// Choices lists the kinds, for people.
const Choices = `  awskms:ARN           an AWS KMS key
  gcpkms:NAME          a Google Cloud KMS key, by its resource name
  azurekeyvault:URL    an Azure Key Vault key
  tpm:                 the machine's TPM 2.0
  file:/PATH           a key file, such as /etc/hexrd/wrapper.key; a stolen disk that has it reveals every secret`

// NotChosen is the refusal to make a node without an unsealer. There is no default, because only a key file works on every machine,
// and it does not protect a stolen disk. setting is where the user makes the choice.
func NotChosen(setting string) error {
	return fmt.Errorf("choose an unsealer, which decrypts a node's keys at each start. Set %s to one of:\n%s", setting, Choices)
}

// IsKeyFile reports whether an unsealer's name is that of a key file.
func IsKeyFile(name string) bool { return strings.HasPrefix(name, "file:") }
