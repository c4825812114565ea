package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/lazyregexp"
)

// blameUsage makes these a usage error for every command: an unknown subcommand, wrong arguments, a missing or empty flag,
// and flags that don't go together.
func blameUsage(cmd *cobra.Command) {
	if !cmd.Runnable() { // it only groups others; cobra would answer a mistyped one with the help and exit code 0
		cmd.Args = cobra.NoArgs
		cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	}
	cmd.SuggestionsMinimumDistance = 2
	if check := cmd.Args; check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			err := errors.Join(withoutValue(check(cmd, args), args), cmd.ValidateRequiredFlags(), cmd.ValidateFlagGroups(), refuseEmptyFlags(cmd), expandHome(cmd.Flags()))
			switch {
			case err == nil:
				return nil
			case cmd.HasSubCommands() && len(args) > 0 && len(cmd.SuggestionsFor(args[0])) > 0:
				return exit.Usagef("%w: did you mean %s?", err, strings.Join(cmd.SuggestionsFor(args[0]), " or "))
			case cmd.HasSubCommands():
				return exit.Usagef("%w: `%s --help` lists its commands", err, cmd.CommandPath())
			}
			return exit.Usagef("%w: %s", err, cmd.UseLine())
		}
	}
	for _, sub := range cmd.Commands() {
		blameUsage(sub)
	}
}

// refuseEmptyFlags keeps a shell variable that is not set from switching a protection off, as in --broker "$SERVICE".
// The flag --prefix may be empty.
func refuseEmptyFlags(cmd *cobra.Command) (err error) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		empty := f.Value.Type() == "string" && f.Value.String() == ""
		if list, ok := f.Value.(pflag.SliceValue); ok {
			empty = len(list.GetSlice()) == 0 || slices.Contains(list.GetSlice(), "")
		}
		if empty && f.Name != "prefix" {
			err = fmt.Errorf("--%s is empty, so give it a value or leave it out", f.Name)
		}
	})
	return err
}

// isName matches what may be a mistyped command or flag. Any other argument that hexrd does not know may be a key, so no error repeats it.
var isName = lazyregexp.New(`^(.|[a-z]{2,14}(([_-][a-z]|[A-Z])[a-z]{1,11}){0,2})$`).MatchString

// withoutValue replaces cobra's error for an argument that a command does not take, which repeats that argument.
func withoutValue(err error, args []string) error {
	if err != nil && len(args) > 0 && !isName(args[0]) && strings.Contains(err.Error(), strconv.Quote(args[0])) {
		return errors.New("an argument is not a known command")
	}
	return err
}

// explainFlagError names a mistyped flag, and does not repeat an argument that may be a value with a leading dash.
func explainFlagError(cmd *cobra.Command, err error) error {
	if args := cmd.Flags().Args(); cmd.HasSubCommands() && len(args) > 0 { // the flag may belong to a command that does not exist
		if unknown := cmd.ValidateArgs(args); unknown != nil {
			return unknown
		}
	}
	if _, isValue := errors.AsType[*pflag.InvalidSyntaxError](err); isValue {
		err = errDashedValue
	}
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok && invalid.GetFlag().Shorthand != "" { // -oVALUE
		err = fmt.Errorf("--%s: %w", invalid.GetFlag().Name, invalid.Unwrap())
	}
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		err = unknownFlag(cmd, unknown)
	}
	return exit.Usagef("%w: see `%s --help`", err, cmd.CommandPath())
}

var errDashedValue = errors.New("an argument starts with a dash, and is not a known flag. A secret's value is never an argument")

func unknownFlag(cmd *cobra.Command, err *pflag.NotExistError) error {
	name, short := err.GetSpecifiedName(), err.GetSpecifiedShortnames()
	switch {
	case short != "" && cmd.Flags().Lookup(short) != nil:
		return fmt.Errorf("write -%s with two dashes", short)
	case len(short) > 1, !isName(name):
		return errDashedValue
	case name == "as", name == "agent":
		for _, instead := range []string{"agent", "caller"} {
			if cmd.Flags().Lookup(instead) != nil {
				return fmt.Errorf("%w. This command takes --%s", err, instead)
			}
		}
	}
	return err
}
