package main

import (
	"errors"
	"fmt"
	"os"
	"regexp"

	"github.com/spf13/pflag"
)

// fromHome matches ~, ~/data/x and file:~/key. Its groups are the scheme, and the path up to its second element.
var fromHome = regexp.MustCompile(`^(file:(?://)?|unix:(?://)?)?(~$|~/[^/]*)`)

// expandHome replaces a leading ~ in the values of flags. No shell does that for a config file, a unit's environment, or --dir=~/x.
func expandHome(flags *pflag.FlagSet) (err error) {
	flags.VisitAll(func(f *pflag.Flag) {
		expand := func(value string) string {
			expanded, failed := inHome(value)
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
		} else if fromHome.MatchString(f.Value.String()) {
			failed = f.Value.Set(expand(f.Value.String()))
		}
		err = errors.Join(err, failed)
	})
	return err
}

func inHome(value string) (string, error) {
	found := fromHome.FindStringSubmatch(value)
	if found == nil {
		return value, nil
	}
	scheme, literal := found[1], found[2]
	if _, err := os.Stat(literal); err == nil { // earlier releases made a directory named ~, and the node's data is in it
		return value, nil
	}
	home, err := os.UserHomeDir()
	return scheme + home + value[len(scheme+"~"):], err
}
