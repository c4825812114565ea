package main

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/broker"
)

const (
	brokerCustom = "custom"
	brokerNone   = "none"
)

func addBindingFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.String("broker", "", "let only brokers use the value: a service PRESET, or custom with --to; none lets agents read it")
	f.StringArray("to", nil, "https://HOST[:PORT][/PATH] that the broker may send the value to; can be repeated")
	f.StringSlice("methods", nil, "allowed HTTP methods, such as GET,POST (default: all)")
	f.String("header", "", "header that carries the value, such as 'X-Key: {}' (default: 'Authorization: Bearer {}')")
	f.String("basic", "", "send the value as the Basic authentication password of this user")
	f.String("query", "", "send the value in this URL query parameter")
	cmd.MarkFlagsMutuallyExclusive("header", "basic", "query")
}

// bindingOf reads from the flags where brokers may send a value. It returns nil if the binding is to stay as it is.
func bindingOf(cmd *cobra.Command) (*hexrv1.Binding, error) {
	service := cmd.Flag("broker").Value.String()
	if service != brokerCustom {
		for _, name := range []string{"to", "methods", "header", "basic", "query"} {
			if cmd.Flags().Changed(name) {
				return nil, usageError(fmt.Errorf("--%s requires --broker %s", name, brokerCustom))
			}
		}
	}
	switch service {
	case "":
		return nil, nil
	case brokerNone:
		return &hexrv1.Binding{}, nil
	case brokerCustom:
		return customBinding(cmd)
	}
	preset, ok := broker.FindPreset(service)
	if !ok {
		var names []string
		for _, p := range broker.Presets {
			names = append(names, p.Name)
		}
		return nil, usageError(fmt.Errorf("--broker %s: use %s, %s or %s", service, strings.Join(names, ", "), brokerCustom, brokerNone))
	}
	return preset.Binding(), nil
}

func customBinding(cmd *cobra.Command) (*hexrv1.Binding, error) {
	urls, _ := cmd.Flags().GetStringArray("to")
	if len(urls) == 0 {
		return nil, usageError(errors.New("--broker custom: name the service with --to https://HOST/PATH"))
	}
	b := &hexrv1.Binding{}
	for _, u := range urls {
		t, err := parseTarget(u)
		if err != nil {
			return nil, usageError(err)
		}
		if err := placeValue(cmd, t); err != nil {
			return nil, usageError(err)
		}
		t.Methods, _ = cmd.Flags().GetStringSlice("methods")
		b.Targets = append(b.Targets, t)
	}
	return b, nil
}

// parseTarget reads the URL of a service. The node validates its parts.
func parseTarget(text string) (*hexrv1.Target, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, errors.New("--to: use https://HOST[:PORT][/PATH], without user and query")
	}
	t := &hexrv1.Target{Host: strings.ToLower(u.Hostname()), Prefix: strings.TrimSuffix(u.EscapedPath(), "/")}
	if u.Port() != "" {
		port, err := strconv.ParseUint(u.Port(), 10, 16)
		if err != nil || port == 0 {
			return nil, errors.New("--to: the port must be between 1 and 65535")
		}
		t.Port = uint32(port)
	}
	return t, nil
}

// placeValue sets where in a request the broker puts the value.
func placeValue(cmd *cobra.Command, t *hexrv1.Target) error {
	t.Place = hexrv1.Place_BEARER
	if header := cmd.Flag("header").Value.String(); header != "" {
		name, text, ok := strings.Cut(header, ":")
		before, found := strings.CutSuffix(strings.TrimSpace(text), "{}")
		if !ok || !found {
			return errors.New("--header: use 'NAME: {}', where {} stands for the value; text may come before it")
		}
		t.Place, t.Name, t.Before = hexrv1.Place_HEADER, strings.TrimSpace(name), before
	}
	if user := cmd.Flag("basic").Value.String(); user != "" {
		t.Place, t.Name = hexrv1.Place_BASIC, user
	}
	if parameter := cmd.Flag("query").Value.String(); parameter != "" {
		t.Place, t.Name = hexrv1.Place_QUERY, parameter
	}
	return nil
}

// bindingText shows people where the value may go.
func bindingText(b *hexrv1.Binding, between string) string {
	if b == nil {
		return "none: agents read it directly"
	}
	var lines []string
	for _, t := range b.GetTargets() {
		line := "https://" + t.GetHost()
		if t.GetPort() != 0 {
			line += fmt.Sprint(":", t.GetPort())
		}
		line += t.GetPrefix()
		if len(t.GetMethods()) > 0 {
			line += " " + strings.Join(t.GetMethods(), ",")
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, between)
}
