package main

import (
	"time"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// durationFlag is a flag for a duration in the API's format, which allows days, such as 90d.
type durationFlag struct{ value *time.Duration }

func (f durationFlag) Type() string { return "duration" }

func (f durationFlag) String() string {
	if f.value == nil || *f.value == 0 {
		return ""
	}
	return hexrv1.FormatDuration(*f.value)
}

func (f durationFlag) Set(text string) (err error) {
	*f.value, err = hexrv1.ParseDuration(text)
	return err
}

// lifetimeFlag is a durationFlag that refuses zero.
type lifetimeFlag struct{ durationFlag }

func (f lifetimeFlag) Set(text string) (err error) {
	*f.value, err = hexrv1.ParseLifetime(text)
	return err
}

// given returns nil if the flag was not set, so that the caller can tell that from its zero value.
func given[T any](cmd *cobra.Command, flag string, value T) *T {
	if !cmd.Flags().Changed(flag) {
		return nil
	}
	return &value
}
