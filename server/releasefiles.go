package server

import (
	"context"
	"io"
	"net"
	"net/http"
	"slices"

	"github.com/hexrdev/hexrd/server/keyring"
	"github.com/hexrdev/hexrd/server/unseal"
)

// filesWanted is the error with which a node stops so that a local command, `hexrd recover`, can use its files. Run closes the
// node, calls wait, and opens the node again. This exists for pods, where an operator cannot stop the node first.
type filesWanted struct{ command net.Conn }

func (*filesWanted) Error() string { return "a local command is using the node's files" }

// wait tells the command that the files are closed, and returns once it has ended, or ctx has.
func (f *filesWanted) wait(ctx context.Context) {
	defer context.AfterFunc(ctx, func() { _ = f.command.Close() })()
	if _, err := io.WriteString(f.command, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"); err == nil {
		_, _ = io.Copy(io.Discard, f.command)
	}
	_ = f.command.Close()
}

// releaseFiles ends this node for a command that asks on the admin socket, unless the cluster works, or the node could not start again.
func (s *Server) releaseFiles(w http.ResponseWriter, r *http.Request) {
	// A KMS may take long to answer, and a quorum may return meanwhile. So the test comes before the look for a leader.
	opens := slices.ContainsFunc(s.unsealing.Test(r.Context()), func(t keyring.Tested) bool {
		return !t.Failed && !unseal.IsRecovery(t.Unsealer)
	})
	if leader, _ := s.node.Leader(); leader != "" {
		http.Error(w, "the cluster has a quorum, so there is nothing to recover: "+leader+" is the leader. If nodes were lost just now, try again in ten seconds", http.StatusConflict)
		return
	}
	if !opens { // its memory may hold the last copy of the keys
		http.Error(w, "none of this node's unsealers passes `hexrd unseal test`, so it might not restart: keep it running, and add one with `hexrd unseal add` first", http.StatusConflict)
		return
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	s.tasks.Fail(&filesWanted{conn})
}
