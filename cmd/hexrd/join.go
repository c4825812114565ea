package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// maxTokenInput is how many bytes of standard input a join token may take.
const maxTokenInput = 4096

// newJoinCommand is `hexrd start` with the addresses of --join as its arguments.
func newJoinCommand() *cobra.Command {
	cmd := newStartCommand()
	cmd.Use, cmd.Args = "join ADDR[,ADDR...]", cobra.MinimumNArgs(1)
	cmd.Short = "Join this machine to a cluster, and run its node"
	cmd.Long = `Join the cluster at one of the addresses, then run the node until SIGTERM. The address
of any member works.

An operator creates the token for this node's ID with ` + "`hexrd token create NODE-ID`" + `.
If --token-file is missing or its token is refused, the node waits for a new one
in that file. With "-" the token comes from standard input, and the command fails
if it is refused.

If the data directory already holds a node, the command starts that node and reads no token.

It takes the same flags, environment variables and config file as ` + "`hexrd start`" + `.`
	cmd.Example = `  hexrd join node1:7443,node2:7443 --token-file token --unseal tpm:
  hexrd join node1:7443 --config /etc/hexrd/hexrd.yaml --token-file - < token`
	cmd.Flag("join").Hidden = true
	start := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		addrs := client.SplitAddrs(strings.Join(args, ","))
		if len(addrs) == 0 {
			return exit.Usagef("no address to join: give a member's host:port")
		}
		if err := cmd.Flags().Set("join", strings.Join(addrs, ",")); err != nil {
			return exit.WrongUsage(err)
		}
		return start(cmd, nil)
	}
	return cmd
}

// readJoinToken returns the first word of standard input, so a pasted token needs only Enter. Empty input gives no token,
// which a cluster may allow. A read can't be interrupted: if ctx is canceled, its goroutine exits with the process.
func readJoinToken(ctx context.Context, stdin io.Reader) (string, error) {
	words := bufio.NewScanner(stdin)
	words.Buffer(nil, maxTokenInput)
	words.Split(bufio.ScanWords)
	scanned := make(chan bool, 1)
	go func() { scanned <- words.Scan() }()
	select {
	case <-scanned:
	case <-ctx.Done():
		return "", ctx.Err()
	}
	if err := words.Err(); err != nil {
		return "", fmt.Errorf("read the join token from standard input: %w", err)
	}
	text, err := textfile.Decode(withoutPasteMarks(words.Bytes()))
	return string(text), err
}
