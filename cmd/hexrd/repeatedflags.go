package main

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// warnOfRepeatedScopes keeps `--agent a --agent b` from looking as if it applied to both. It is no error, since scripts may
// override a default that way.
func warnOfRepeatedScopes(cmd *cobra.Command) {
	for _, name := range scopeFlags {
		if f := cmd.Flags().Lookup(name); f != nil && f.Value.Type() == "string" {
			f.Value = singleFlag{f.Value, cmd, name}
		}
	}
	for _, sub := range cmd.Commands() {
		warnOfRepeatedScopes(sub)
	}
}

// singleFlag warns when a second value replaces the first.
type singleFlag struct {
	pflag.Value
	cmd  *cobra.Command
	name string
}

func (f singleFlag) Set(value string) error {
	if f.cmd.Flags().Changed(f.name) && value != f.String() {
		f.cmd.PrintErrf("hexrd: warning: only the last --%s counts, so %q is ignored. Run the command once for each\n", f.name, f.String())
	}
	return f.Value.Set(value)
}
