package hide

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/internal/shell"
)

// say prints a line. The program chose some of its text, which must not control the terminal.
func (s *Session) say(format string, args ...any) {
	_, _ = fmt.Fprintln(s.cfg.Log, hexrv1.Printable(fmt.Sprintf(format, args...)))
}

func (s *Session) row(k *key, text string) string {
	width := 0
	for _, other := range s.keys {
		width = max(width, len(other.GetPath()))
	}
	return fmt.Sprintf("  %-*s  %s", width, k.GetPath(), text)
}

// introduce says what watching could not see, before any question.
func (s *Session) introduce(offered []*proposal) {
	unread := map[string][]string{} // by reason, since a browser visits many hosts
	for service, why := range s.observer.unread {
		unread[why.Error()] = append(unread[why.Error()], service)
	}
	for _, why := range slices.Sorted(maps.Keys(unread)) {
		s.say("hexrd: no key can be hidden for %s: %s", notice.ShortList(slices.Sorted(slices.Values(unread[why]))), why)
	}
	if refused := slices.Sorted(maps.Keys(s.observer.challenged)); len(refused) > 0 {
		s.say("hexrd: a client sent no proxy password, so it cannot reach %s with --proxy, which hidden keys need. "+
			"Exempt the host with `hexrd run -- env no_proxy=127.0.0.1,localhost,HOST COMMAND`", notice.ShortList(refused))
	}
	if unscanned := slices.Sorted(maps.Keys(s.observer.unscanned)); len(unscanned) > 0 {
		s.say("hexrd: could not search all request bodies for %s, which may hold keys", notice.ShortList(unscanned))
	}
	if !slices.ContainsFunc(s.keys, func(k *key) bool { return !k.hidden() }) {
		s.say("hexrd: the agent %s has no readable keys in variables", s.store.agentName())
	}
	if slices.ContainsFunc(offered, func(p *proposal) bool { return !p.hidden() }) {
		s.say("hexrd: plain HTTP and local use are not watched. Do not hide a key that the program also sends to an http:// URL, " +
			"or signs or verifies with, as for webhooks.")
		s.say("hexrd: keep a copy of each key, since nothing reveals a hidden one. To undo, store it again with `hexrd put NAME --broker none`")
	}
}

// listUnseen names the keys about which the run has shown nothing, in one line.
func (s *Session) listUnseen(unseen []*proposal) {
	names := map[string][]string{}
	for _, p := range unseen {
		state := "never seen, so still readable"
		if p.hidden() {
			state = "hidden, but never seen"
		} else if p.needle == "" {
			state = fmt.Sprintf("shorter than %d characters, so still readable", visibility.MinWatched)
		}
		names[state] = append(names[state], p.GetPath())
	}
	var groups []string
	for _, state := range slices.Sorted(maps.Keys(names)) {
		groups = append(groups, strings.Join(names[state], ", ")+": "+state)
	}
	if len(groups) > 0 {
		s.say("  %s", strings.Join(groups, "; "))
	}
	if slices.ContainsFunc(unseen, func(p *proposal) bool { return p.hidden() || p.needle != "" && p.verdict().Kind != visibility.Local }) {
		s.say("hexrd: if this run did use a key that was never seen, it went over plain HTTP, which is not watched, or its client may ignore HTTPS_PROXY. " +
			"For such a client, pass that variable to its proxy option, and try again. " +
			"Or, on Linux, bind the key with `hexrd put NAME --broker custom --to https://HOST` and use `hexrd run --sandbox`")
	}
}

// conclude prints the new bindings, and what remains readable of their values.
func (s *Session) conclude(ctx context.Context) error {
	if len(s.hidden) == 0 {
		return nil
	}
	s.say("hexrd: these keys are now hidden. For production, copy these comments into the file for `hexrd import --hide`:")
	for _, k := range s.hidden {
		s.say("  %s", comment(s.withUserVariables(k.GetBinding())))
		s.say("  %s=...", k.GetPath())
	}
	if s.store.remembered {
		s.say("hexrd: remembering %s for this project. Check the program with `hexrd run`", s.cfg.Proxy.Flag())
	} else {
		s.say("hexrd: from now on, start the program with `hexrd run --as %s %s`", s.store.agentName(), s.cfg.Proxy.Flag())
	}
	if s.cfg.Rewrites {
		s.say("hexrd: rotate any of these keys that the program may have kept while it could read them")
	} else {
		s.say("hexrd: remove these keys from .env files, and rotate any that the program may have kept while it could read them")
	}
	others, err := s.store.readableSecrets(ctx)
	for _, k := range s.hidden {
		if copies := s.store.copiesOf(k, others); len(copies) > 0 {
			s.say("hexrd: %s is still readable in: %s", k.GetPath(), notice.ShortList(copies))
		}
	}
	return err
}

// withUserVariables returns a binding that has ${NAME} instead of each Basic user that is a secret.
func (s *Session) withUserVariables(b *hexrv1.Binding) *hexrv1.Binding {
	b = proto.CloneOf(b)
	for _, t := range b.GetTargets() {
		for _, k := range s.keys {
			if t.GetPlace() == hexrv1.Place_BASIC && k.value != "" && t.GetName() == k.value {
				t.Name = "${" + k.GetPath() + "}"
			}
		}
	}
	return b
}

const noFlags = "# Flags cannot express this binding, which `hexrd list -o json` shows."

// comment returns the line of a .env file that gives a key these targets.
func comment(b *hexrv1.Binding) string {
	var flags []string
	for _, t := range b.GetTargets() {
		address := &hexrv1.Target{Host: t.GetHost(), Port: t.GetPort(), Prefix: t.GetPrefix()}
		flags = append(flags, "--to", quote(targets.Text(&hexrv1.Binding{Targets: []*hexrv1.Target{address}}, "")))
	}
	switch t := b.GetTargets()[0]; t.GetPlace() {
	case hexrv1.Place_HEADER:
		if flags = append(flags, "--header", quote(t.GetName()+": "+t.GetBefore()+"{}")); t.GetAlsoBearer() {
			flags = append(flags, "--also-bearer")
		}
	case hexrv1.Place_BASIC:
		flags = append(flags, "--basic", quote(t.GetName()))
	case hexrv1.Place_QUERY:
		flags = append(flags, "--query", quote(t.GetName()))
	case hexrv1.Place_PATH:
		flags = append(flags, "--path", quote(t.GetBefore()+"{}"))
	}
	line := strings.Join(flags, " ")
	if read, err := targets.FromComment(line); err != nil || !proto.Equal(read, &hexrv1.Binding{Targets: b.GetTargets()}) {
		return noFlags
	}
	return "# hexrd: " + line + " --lead"
}

var plainWord = regexp.MustCompile(`^([\w.:/@-]+|\$\{\w+\})$`)

// quote makes one word for both a comment and a shell.
func quote(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return shell.Quote(word)
}
