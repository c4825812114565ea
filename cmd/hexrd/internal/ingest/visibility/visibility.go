// Package visibility answers "can the agent see it?" in the same words for an import, `hexrd list` and the console.
// Judge decides whether a variable can be hidden.
package visibility

import hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"

// The three groups of secrets that have a value.
const (
	Hidden   = "hidden from the program"
	Readable = "secret but readable"
	Setting  = "setting"
)

// A list has no values, so the command that stores a setting marks it with this label. The label grants nothing.
const kindLabel, settingKind = "hexrd-kind", "setting"

// Of returns the group of a secret, or else why it has no value.
func Of(s *hexrv1.SecretInfo) string {
	switch {
	case s.GetVersionDeleted():
		return "deleted through Vault's API"
	case s.GetDeletedAt() != nil:
		return "deleted"
	case s.GetOnlyBinding():
		return "gone, path stays hidden"
	case s.GetDestroyed():
		return "destroyed"
	case s.GetRole() != nil && s.GetBinding() != nil:
		return "hidden cloud role"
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
