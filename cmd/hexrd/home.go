package main

import (
	"errors"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
)

// expandHome replaces a leading ~ in the values of flags. No shell does that for a config file, a unit's environment, or --dir=~/x.
func expandHome(flags *pflag.FlagSet) (err error) {
	flags.VisitAll(func(f *pflag.Flag) {
		expand := func(value string) string {
			expanded, failed := environ.ExpandHome(value)
			if failed != nil {
				err = fmt.Errorf("--%s starts with ~, but %w: use an absolute path", f.Name, failed)
			}
			return expanded
		}
		var failed error
		if list, ok := f.Value.(pflag.SliceValue); ok && f.Changed {
			var values []string
			for _, value := range list.GetSlice() {
				values = append(values, expand(value))
			}
			failed = list.Replace(values)
		} else if expanded := expand(f.Value.String()); expanded != f.Value.String() {
			failed = f.Value.Set(expanded)
		}
		err = errors.Join(err, failed)
	})
	return err
}
