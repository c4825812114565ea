package fsm

import (
	"crypto/sha256"
	"fmt"

	"github.com/hexrdev/hexrd/fsm/fsmpb"
	"github.com/hexrdev/hexrd/fsm/settings"
)

func (x *access) settingsGet() *fsmpb.Result {
	return fsmpb.Granted(&fsmpb.Result_Settings{Settings: x.st.Settings})
}

func (x *access) settingsSet(op *fsmpb.SettingsSet) *fsmpb.Result {
	x.detail = op.GetName() + "=" + op.GetValue()
	if len(op.GetValue()) > maxText { // a row has no room for it
		x.detail = fmt.Sprintf("%s: a text with the SHA-256 %x", op.GetName(), sha256.Sum256([]byte(op.GetValue())))
	}
	changed, err := settings.With(x.st.chosen, op.GetName(), op.GetValue())
	if err != nil {
		return invalid()
	}
	x.st.chosen, x.st.Settings = changed, settings.Effective(changed)
	return fsmpb.Granted(&fsmpb.Result_Settings{Settings: x.st.Settings})
}

func validateSetting(a *fsmpb.Access, _ string) error {
	op := a.GetSettingsSet()
	return require(validText(op.GetName(), maxLabel) && validText(op.GetValue(), settings.MaxText), "setting")
}
