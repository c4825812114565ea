package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/yamlfile"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// fillFlags sets the flags that were not given: first from the environment (HEXRD_*), then from the YAML file of
// --config. An unknown key in the file is an error.
func fillFlags(flags *pflag.FlagSet, environ []string) error {
	env := map[string]string{}
	for _, e := range environ {
		if name, value, ok := strings.Cut(e, "="); ok && strings.HasPrefix(name, "HEXRD_") {
			env[name] = value
		}
	}
	if err := errors.Join(fillFromEnvironment(flags, env), expandHome(flags)); err != nil {
		return err
	}
	config := flags.Lookup("config")
	if config == nil || config.Value.String() == "" {
		return nil
	}
	file := config.Value.String()
	values, err := readConfigFile(file)
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		name := strings.ReplaceAll(key, "_", "-")
		flag := flags.Lookup(name)
		if flag == nil || name == "config" || name == "help" || strings.Contains(key, "-") {
			return fmt.Errorf("config %s: unknown key %q", file, key)
		}
		if flag.Changed {
			continue
		}
		if err := setFromYAML(flags, flag, values[key]); err != nil {
			return fmt.Errorf("config %s: key %q: %w", file, key, err)
		}
	}
	return expandHome(flags)
}

// setFromYAML sets a flag to a single value, or to a list if the flag takes one.
func setFromYAML(flags *pflag.FlagSet, flag *pflag.Flag, node yaml.Node) error {
	if list, ok := flag.Value.(pflag.SliceValue); ok && node.Kind == yaml.SequenceNode {
		var values []string
		if err := node.Decode(&values); err != nil {
			return err
		}
		flag.Changed = true
		return list.Replace(values)
	}
	if node.Kind != yaml.ScalarNode {
		return errors.New("not a single value")
	}
	if node.Tag == "!!null" { // else a file would be named "null" or "~"
		node.Value = ""
	}
	return flags.Set(flag.Name, node.Value)
}

func fillFromEnvironment(flags *pflag.FlagSet, env map[string]string) error {
	var errs []error
	flags.VisitAll(func(f *pflag.Flag) {
		name := "HEXRD_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
		value, ok := env[name]
		if !ok || f.Changed {
			return
		}
		if err := flags.Set(f.Name, value); err != nil {
			errs = append(errs, fmt.Errorf("environment variable %s: %w", name, err))
		}
	})
	return errors.Join(errs...)
}

func readConfigFile(file string) (map[string]yaml.Node, error) {
	data, err := textfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("read config: %w", err)
	}
	values, err := parseConfig(data)
	if err = cmp.Or(textfile.CheckUTF8(data), err); err != nil {
		return nil, fmt.Errorf("config %s: %w", file, err)
	}
	return values, nil
}

// parseConfig reads one YAML document of keys and their values.
func parseConfig(data []byte) (map[string]yaml.Node, error) {
	if err := yamlfile.Check(data); err != nil {
		return nil, err
	}
	var values map[string]yaml.Node
	dec := yaml.NewDecoder(bytes.NewReader(data))
	if err := dec.Decode(&values); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if err := dec.Decode(new(yaml.Node)); !errors.Is(err, io.EOF) {
		return nil, errors.New("more than one document")
	}
	return values, nil
}
