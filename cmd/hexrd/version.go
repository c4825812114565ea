package main

import (
	_ "embed"
	"fmt"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
)

//go:generate ../../deploy/version.sh

// versionFile is the version of everything that this repository releases.
//
//go:embed VERSION
var versionFile string

func newVersionCommand() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), version())
			return err
		},
	}
}

// version includes the commit if the build recorded one, as in 1.2.0+0123abcd.
func version() string {
	v := strings.TrimSpace(versionFile)
	if info, ok := debug.ReadBuildInfo(); ok {
		v += commitSuffix(info.Settings)
	}
	return v
}

func commitSuffix(settings []debug.BuildSetting) string {
	var commit, dirty string
	for _, s := range settings {
		if s.Key == "vcs.revision" {
			commit = fmt.Sprintf("+%.8s", s.Value)
		}
		if s.Key == "vcs.modified" && s.Value == "true" {
			dirty = ".dirty"
		}
	}
	if commit == "" {
		return ""
	}
	return commit + dirty
}
