package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const helpWidth = 100

//go:embed environment.txt
var environmentHelp string

func newEnvironmentTopic() *cobra.Command {
	return &cobra.Command{Use: "environment", Short: "The variables that hexrd reads and sets", Long: environmentHelp}
}

// flagGroups are the headings under which a command's help lists its flags.
var flagGroups = map[string][]struct{ title, flags string }{
	"hexrd put": {
		{"Value:", "file label expires rotation expected-version canary"},
		{"Scope:", "agent tenant scope as"},
		{"Hiding a key:", "broker to lead"},
		{"With --broker custom:", "methods header also-bearer basic query path"},
		{"OAuth clients:", "token-url client-id grant client-secret-file client-auth oauth-scopes token-param"},
		{"GitHub Apps:", "app installation repos permissions"},
	},
	"hexrd run": {
		{"Importing:", "import rewrite load replace allow-host"},
		{"Choosing secrets:", "env env-names file cloud only"},
		{"Identity:", "as identity"},
		{"Hidden keys:", "proxy others allow-guessable broker broker-id"},
		{"Sandbox:", "sandbox read write reach publish"},
	},
}

func printHelp(cmd *cobra.Command, _ []string) { _, _ = fmt.Fprintln(cmd.OutOrStdout(), help(cmd)) }

// help differs from cobra's: the examples come before the details, and the flags are grouped and wrapped.
func help(cmd *cobra.Command) string {
	summary, details, _ := strings.Cut(strings.TrimSpace(cmp.Or(cmd.Long, cmd.Short)), "\n\n")
	sections := []string{summary, helpSection("Examples:", cmd.Example), details}
	if !cmd.IsAdditionalHelpTopicCommand() {
		usage := "  " + cmd.UseLine()
		if cmd.HasAvailableSubCommands() {
			usage += "\n  " + cmd.CommandPath() + " [command]"
		}
		sections = append(sections, helpSection("Usage:", usage), helpSection("Aliases:", "  "+strings.Join(cmd.Aliases, ", ")))
		sections = slices.Concat(sections, commandSections(cmd), flagSections(cmd))
		sections = append(sections, helpSection("Global flags:", cmd.InheritedFlags().FlagUsagesWrapped(helpWidth)))
	}
	if cmd.HasAvailableSubCommands() {
		sections = append(sections, fmt.Sprintf(`Use "%s [command] --help" for more information about a command.`, cmd.CommandPath()))
	}
	return strings.Join(slices.DeleteFunc(sections, func(s string) bool { return s == "" }), "\n\n")
}

// helpSection returns "" if the body is blank.
func helpSection(title, body string) string {
	if body = strings.TrimRight(body, " \n"); body == "" {
		return ""
	}
	return title + "\n" + body
}

func commandSections(cmd *cobra.Command) (sections []string) {
	lines := map[string]string{}
	for _, sub := range cmd.Commands() {
		line := fmt.Sprintf("  %-*s %s\n", sub.NamePadding(), sub.Name(), sub.Short)
		switch {
		case sub.CommandPath() == "hexrd run": // new users need it first
			lines[sub.GroupID] = line + lines[sub.GroupID]
		case sub.IsAvailableCommand(), sub.Name() == "help":
			lines[sub.GroupID] += line
		}
	}
	rest := "Commands:"
	for _, group := range cmd.Groups() {
		sections, rest = append(sections, helpSection(group.Title, lines[group.ID])), "Other commands:"
	}
	return append(sections, helpSection(rest, lines[""]))
}

func flagSections(cmd *cobra.Command) (sections []string) {
	var grouped, others []string
	rest := "Flags:"
	for _, group := range flagGroups[cmd.CommandPath()] {
		names := strings.Fields(group.flags)
		sections = append(sections, helpSection(group.title, flagUsages(cmd, names)))
		grouped, rest = append(grouped, names...), "Other flags:"
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(grouped, f.Name) {
			others = append(others, f.Name)
		}
	})
	return append(sections, helpSection(rest, flagUsages(cmd, others)))
}

func flagUsages(cmd *cobra.Command, names []string) string {
	var flags pflag.FlagSet // the zero value keeps their order
	for _, name := range names {
		flags.AddFlag(cmd.Flag(name))
	}
	return flags.FlagUsagesWrapped(helpWidth)
}
