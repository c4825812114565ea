package ui

import (
	"errors"
	"fmt"
	"strings"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
	"github.com/hexrdev/hexrd/internal/oidcid"
)

// The functions in this file read the fields of forms. Each error names its field.

const (
	maxReason   = 400 // bytes
	maxDuration = 3650 * 24 * time.Hour
)

// text returns a field without the spaces that a paste may add.
func (f form) text(field string) string { return strings.TrimSpace(f.Get(field)) }

func pathOf(f form) (string, error) {
	if !importer.IsPath(f.text("path")) {
		return "", fieldError{"path", "Path", importer.ErrPath}
	}
	return f.text("path"), nil
}

// checkName checks the name of a tenant or an agent, which may be empty.
func checkName(field, label, name string) error {
	if role, _ := oidcid.ParseRole("tenant/" + name); role.Agent != name {
		return fieldError{field, label, errors.New("enter one name of up to 63 letters, digits, '.', '_' and '-', without a slash")}
	}
	return nil
}

// valueOf reads the value as it was pasted, for the binding that it will have. Browsers send each end of a line as two characters.
func valueOf(f form, b *hexrv1.Binding) ([]byte, error) {
	value, err := importer.FitValue(client.WithoutNewline([]byte(strings.ReplaceAll(f.Get("value"), "\r\n", "\n"))), b)
	if err == nil && len(value) == 0 {
		err = errors.New("it is empty, so paste it into the field")
	}
	if err != nil {
		return nil, fieldError{"value", "Value", err}
	}
	return value, nil
}

// durationOf returns 0 if the field is empty or says "never".
func durationOf(f form, field, label string) (time.Duration, error) {
	text := f.text(field)
	if text == "" || strings.EqualFold(text, "never") {
		return 0, nil
	}
	d, err := hexrv1.ParseDuration(text)
	if err != nil || d < time.Second || d > maxDuration {
		return 0, fieldError{field, label, errors.New(`enter a time from 1s to 3650d, such as 1h or 7d, or "never"`)}
	}
	return d, nil
}

func lifetimeOf(f form) (time.Duration, error) { return durationOf(f, "expires", "Expires after") }

func reasonOf(f form) (string, error) {
	if len(f.Get("reason")) > maxReason { // the browser counts characters
		return "", fieldError{"reason", "Reason", fmt.Errorf("shorten it to %d bytes", maxReason)}
	}
	return f.Get("reason"), nil
}

// blame names the field of a value that the cluster has refused.
func blame(err error) error {
	if errors.Is(err, client.ErrInvalid) { // the console has checked the other fields
		return fieldError{"value", "Value", err}
	}
	return err
}
