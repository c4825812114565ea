package dev

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// tourTimeout only stops a tour that hangs. A busy machine can take minutes.
const tourTimeout = 10 * time.Minute

// tour shows what hexrd does by running its commands, and checks every answer.
type tour struct {
	cluster *Cluster
	out     io.Writer
	dir     string
}

// Tour runs a cluster of its own in a temporary directory and shows the main
// job on it. It returns an error at the first step that differs.
func Tour(ctx context.Context, out io.Writer) (err error) {
	ctx, cancel := context.WithTimeout(ctx, tourTimeout)
	defer cancel()
	dir, err := os.MkdirTemp("", "hexrd-tour-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	openAI, brokerArgs, err := standIn(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, openAI.Close()) }()
	_, _ = fmt.Fprintln(out, "A three-node cluster, three processes on loopback:")
	cluster, err := Start(ctx, Config{Dir: dir, BrokerArgs: brokerArgs, Progress: out})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cluster.Close()) }()
	t := &tour{cluster, out, dir}
	for _, part := range []func(context.Context) error{t.secrets, t.broker, t.failure, t.growth, t.audit} {
		if err := part(ctx); err != nil {
			return fmt.Errorf("the tour ended early: %w", err)
		}
	}
	_, _ = fmt.Fprintln(out, "\nThat was the tour. Run `hexrd dev` to keep a cluster like this running.")
	return nil
}

// step is a command line with what it must answer.
type step struct {
	say     string
	as      string // identity; empty: a dev verb
	stdin   string
	args    []string
	code    int
	want    string                     // in its output
	abridge func(output string) string // nil shows all of it
}

func (t *tour) run(ctx context.Context, s step) (string, error) {
	args := append([]string{"dev"}, s.args...)
	shown := "hexrd dev " + shellWords(s.args)
	if s.as != "" {
		args = append([]string{"dev", "exec", "--dir", t.dir, s.as, "--", t.cluster.program}, s.args...)
		shown = "hexrd dev exec " + s.as + " -- hexrd " + shellWords(s.args)
	} else {
		args = append(args, "--dir", t.dir)
	}
	if s.stdin != "" {
		shown = fmt.Sprintf("printf %%s %q | %s", s.stdin, shown)
	}
	_, _ = fmt.Fprintf(t.out, "\n%s\n%s\n", s.say, foldCommand("  $ "+shown))
	cmd := exec.CommandContext(ctx, t.cluster.program, args...)
	cmd.Stdin = strings.NewReader(s.stdin)
	var output bytes.Buffer
	cmd.Stdout, cmd.Stderr = &output, &output
	err := cmd.Run()
	text := strings.TrimRight(output.String(), "\n")
	if shown = text; s.abridge != nil {
		shown = s.abridge(text)
	}
	_, _ = fmt.Fprint(t.out, indentOutput(shown))
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		return text, err
	}
	if code := cmd.ProcessState.ExitCode(); code != s.code {
		return text, fmt.Errorf("exit code %d, not %d", code, s.code)
	}
	if !strings.Contains(text, s.want) {
		return text, fmt.Errorf("the output does not contain %q", s.want)
	}
	return text, nil
}

// shellWords shows arguments as one types them.
func shellWords(args []string) string {
	words := make([]string, len(args))
	for i, a := range args {
		if words[i] = a; strings.ContainsAny(a, " $") {
			words[i] = "'" + a + "'"
		}
	}
	return strings.Join(words, " ")
}

func (t *tour) all(ctx context.Context, steps ...step) error {
	for _, s := range steps {
		if _, err := t.run(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

const (
	tourAgent    = "acme/my-agent"
	tourResearch = "acme/my-agent/researcher"
	tourWriter   = "acme/my-agent/writer"
	tourValue    = "sk-demo-1234"
	tourKey      = "sk-for-the-broker"
)

func (t *tour) secrets(ctx context.Context) error {
	addrs := t.cluster.Addresses()
	return t.all(ctx,
		step{say: "An agent puts a secret through one node ...", as: tourAgent, stdin: tourValue,
			args: []string{"put", "api-keys/openai", "--addr", addrs[0]}, want: "version 1"},
		step{say: "... and another role of the agent gets it through another node.", as: tourResearch,
			args: []string{"get", "api-keys/openai", "--addr", addrs[1]}, want: tourValue},
		step{say: "The researcher stores a secret in its own private scope ...", as: tourResearch, stdin: "for my eyes",
			args: []string{"put", "notes", "--scope", "researcher", "--addr", addrs[2]}, want: "version 1"},
		step{say: "... and its sibling, the writer, is denied.", as: tourWriter,
			args: []string{"get", "notes", "--addr", addrs[0]}, code: 4, want: "DENIED"},
	)
}

// standIn answers for OpenAI, with what it gets, and says how a broker reaches it.
func standIn(dir string) (*Service, []string, error) {
	s, err := ServeHTTPS(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := r.Header.Get("Authorization")
		_, _ = fmt.Fprintf(w, "the right key: %t; I got %q\n", key == "Bearer "+tourKey, key)
	}), "api.openai.com")
	if err != nil {
		return nil, nil, err
	}
	file := filepath.Join(dir, "openai.pem")
	if err := os.WriteFile(file, s.Certificate, 0o600); err != nil {
		return nil, nil, errors.Join(err, s.Close())
	}
	return s, []string{"--connect-to", "api.openai.com:443=" + s.Address, "--upstream-ca", file, "--private", "127.0.0.0/8"}, nil
}

func (t *tour) broker(ctx context.Context) error {
	const request = `curl -s $OPENAI_BASE_URL/models -H "Authorization: Bearer $OPENAI_API_KEY"`
	if _, err := exec.LookPath("curl"); err != nil {
		_, _ = fmt.Fprintln(t.out, "\nWithout curl the tour can't show how an agent uses a key that it never sees.")
		return nil
	}
	return t.all(ctx,
		step{say: "A provisioner stores a key that no agent may see. It can only be sent to OpenAI.", as: "/hexr/provisioner/acme/ann", stdin: tourKey,
			args: []string{"put", "openai", "--broker", "openai", "--agent", tourAgent}, want: "version 1"},
		step{say: "The agent's program gets a placeholder ...", as: tourAgent,
			args: []string{"run", "--", "sh", "-c", "echo $OPENAI_API_KEY"}, want: "hexr~openai"},
		step{say: "... and uses it to call OpenAI (a mock here). The broker injects the key, and masks it in the response.", as: tourAgent,
			args: []string{"run", "--", "sh", "-c", request}, want: `the right key: true; I got "Bearer ***`},
		step{say: "The agent can't read the key.", as: tourAgent, args: []string{"get", "openai"}, code: 4, want: "BROKERED"},
	)
}

func (t *tour) failure(ctx context.Context) error {
	leader := t.cluster.leader(ctx)
	return t.all(ctx,
		step{say: "The leader is killed with SIGKILL ...", args: []string{"kill", "leader"}, want: "exited", abridge: withoutFiles},
		step{say: "... and a get still succeeds, on another node.", as: tourAgent,
			args: []string{"get", "api-keys/openai"}, want: tourValue},
		step{say: "So does a put.", as: tourAgent, stdin: "sk-demo-5678",
			args: []string{"put", "api-keys/openai"}, want: "version 2"},
		step{say: "The node restarts and catches up.", args: []string{"start", leader}, want: "running", abridge: withoutFiles},
		step{say: "It returns the value that was written while it was down.", as: tourAgent,
			args: []string{"get", "api-keys/openai", "--addr", t.address(leader)}, want: "sk-demo-5678"},
	)
}

func (t *tour) address(id string) string {
	for _, n := range t.cluster.describeAll() {
		if n.ID == id {
			return n.Address
		}
	}
	return ""
}

func (t *tour) growth(ctx context.Context) error {
	_, _ = fmt.Fprintf(t.out, "\nA fourth node joins, with a token that an operator made for it.\n"+
		"  $ hexrd dev exec /hexr/operator/dev -- hexrd token create n4 > join-token\n"+
		"  $ hexrd join %s --token-file join-token\n", strings.Join(t.cluster.Addresses(), ","))
	n, err := t.cluster.AddNode(ctx)
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintf(t.out, "    %s is a member at %s\n", n.ID, n.Address)
	return t.all(ctx,
		step{say: "The cluster now has four members, and tolerates one failure.", as: "/hexr/operator/ann", args: []string{"members"}, want: "can lose 1 more of 4"},
		step{say: "The new node answers too.", as: tourAgent,
			args: []string{"get", "api-keys/openai", "--addr", n.Address}, want: "sk-demo-5678"},
	)
}

func (t *tour) audit(ctx context.Context) error {
	rows, err := t.run(ctx, step{say: "Every access in this tour has a row in the audit log. This table is an excerpt.", as: "/hexr/auditor/ben",
		args: []string{"audit", "query", "--output", "json"}, want: "denied", abridge: storyRows})
	if err != nil {
		return err
	}
	for _, op := range []string{"cluster.bootstrap", "token.create", "member.join", "key.release", "put", "get"} {
		if !strings.Contains(rows, op) {
			return fmt.Errorf("the audit log has no row for %s", op)
		}
	}
	if strings.Contains(rows, tourValue) || strings.Contains(rows, tourKey) {
		return errors.New("the audit log contains a secret value")
	}
	if err := t.all(ctx, step{say: "The auditor recomputes the Merkle tree over all rows. All four nodes have the same root.", as: "/hexr/auditor/ben",
		args: []string{"audit", "verify"}, want: "4 nodes agree"}); err != nil {
		return err
	}
	return t.nothingReadable()
}

// nothingReadable looks for what was written in every file of every node.
func (t *tour) nothingReadable() error {
	secrets := []string{tourValue, tourKey, "sk-demo-5678", "for my eyes", "api-keys/openai", "agent/acme/my-agent"}
	_, _ = fmt.Fprintf(t.out, "\nNo value, path or agent name appears in clear text in the nodes' files or logs.\n  $ grep -ra ... nodes/\n")
	files := 0
	err := filepath.WalkDir(filepath.Join(t.dir, "nodes"), func(path string, d os.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		if errors.Is(err, os.ErrNotExist) { // compacted away meanwhile
			return nil
		}
		if err != nil {
			return err
		}
		files++
		for _, s := range secrets {
			if bytes.Contains(data, []byte(s)) {
				return fmt.Errorf("%s appears in clear text in %s", s, path)
			}
		}
		return nil
	})
	_, _ = fmt.Fprintf(t.out, "    nothing in %d files\n", files)
	return err
}
