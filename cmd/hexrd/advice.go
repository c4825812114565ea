package main

import (
	"cmp"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/hexrdev/hexrd/internal/shell"
)

// callerFlags returns the flags that give a recommended command this one's cluster and identity.
func callerFlags(cmd *cobra.Command) string {
	return repeatFlags(cmd, "context", "addr", "socket", "cert", "key", "bundle", "as")
}

// repeatFlags returns those of the named flags that were given, for the end of a command that the user may paste.
func repeatFlags(cmd *cobra.Command, names ...string) (text string) {
	for _, name := range names {
		if cmd.Flags().Changed(name) {
			text += flagText(cmd.Flag(name))
		}
	}
	return text
}

// commandLine returns the command as the user gave it, for a recommendation that adds a flag.
func commandLine(cmd *cobra.Command) string {
	text := cmd.CommandPath()
	for _, arg := range cmd.Flags().Args() {
		text += " " + shell.Word(arg)
	}
	cmd.Flags().Visit(func(f *pflag.Flag) { text += flagText(f) })
	return text
}

// flagText returns the arguments that set a flag, each after a space.
func flagText(f *pflag.Flag) (text string) {
	values := []string{f.Value.String()}
	if list, ok := f.Value.(pflag.SliceValue); ok {
		values = list.GetSlice()
	} else if f.Value.Type() == "duration" {
		values[0] = cmp.Or(values[0], "0s")
	}
	for _, value := range values {
		switch f.NoOptDefVal {
		case "":
			text += " --" + f.Name + " " + shell.Word(value)
		case value:
			text += " --" + f.Name
		default:
			text += " --" + f.Name + "=" + shell.Word(value)
		}
	}
	return text
}
