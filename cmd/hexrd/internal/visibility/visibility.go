// Package visibility answers "can the agent see it?" in the same words for an import, `hexrd list` and the console.
package visibility

import (
	"regexp"
	"unicode/utf8"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// The three groups of secrets that have a value.
const (
	Hidden   = "hidden from the program"
	Readable = "secret but readable"
	Setting  = "plain setting"
)

// A list has no values, so the command that stores a setting marks it with this label. The label grants nothing.
const kindLabel, settingKind = "hexrd-kind", "setting"

// Of returns the group of a secret, or else why it has no value.
func Of(s *hexrv1.SecretInfo) string {
	switch {
	case s.GetDeletedAt() != nil:
		return "deleted"
	case s.GetOnlyBinding():
		return "gone, path stays brokered"
	case s.GetDestroyed():
		return "destroyed"
	case s.GetRole() != nil && s.GetBinding() != nil:
		return "brokered role"
	case s.GetRole() != nil:
		return "cloud role"
	case s.GetBinding() != nil:
		return Hidden
	case s.GetMetadata()[kindLabel] == settingKind:
		return Setting
	}
	return Readable
}

// SettingLabels returns the labels that put a readable secret into the group Setting.
func SettingLabels() map[string]string { return map[string]string{kindLabel: settingKind} }

// maxSetting is the most characters in a setting. As a repeat count in plainValue, it would slow every start of hexrd.
const maxSetting = 200

var (
	variableName = regexp.MustCompile(`^[A-Z][A-Z\d_]*$`)
	secretName   = regexp.MustCompile(`(?i)KEY|SECRET|PASS|PWD|CRED|PRIVATE|BEARER|COOKIE|HOOK|MNEMONIC|AUTHORIZATION|` +
		`(TOKEN|AUTH)(_|\d|$)|(^|_)(PAT|PIN|PW|PSK|SK|DSN|SALT|PEPPER|SEED|JWT|T?OTP|HEADERS?)(_|\d|$)`)
	// Words, numbers, paths, and URLs without a user or a query.
	plainValue = regexp.MustCompile(`^[\pL\d ,.:/\\_~*#-]*$`)
	// What a random generator writes: a long run, letters and digits that alternate, or a UUID.
	randomPart = regexp.MustCompile(`[A-Za-z\d]{20}|\d{10}|([A-Za-z]+\d+){3}|([a-z]+[A-Z]+){4}|[[:xdigit:]]{8}-[[:xdigit:]]{4}-|^[sp]k[-_]`)
)

// IsSetting reports whether neither the name nor the value of a variable looks like a credential. In doubt it says no.
func IsSetting(name, value string) bool {
	return variableName.MatchString(name) &&
		(value == "" || !secretName.MatchString(name) && utf8.RuneCountInString(value) <= maxSetting &&
			plainValue.MatchString(value) && !randomPart.MatchString(value))
}

// HasSecretName reports whether a variable or field is named like a credential.
func HasSecretName(name string) bool { return secretName.MatchString(name) }
