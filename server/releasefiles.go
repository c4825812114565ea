package server

import (
	"context"
	"io"
	"net"
	"net/http"
)

// filesWanted is the error with which a node stops so that a local command, `hexrd recover`, can use its files. Run closes the
// node, calls wait, and opens the node again.
type filesWanted struct{ command net.Conn }

func (*filesWanted) Error() string { return "a command on this machine works with the node's files" }

// wait tells the command that the files are closed, and returns once it has ended, or ctx has.
func (f *filesWanted) wait(ctx context.Context) {
	defer context.AfterFunc(ctx, func() { _ = f.command.Close() })()
	if _, err := io.WriteString(f.command, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"); err == nil {
		_, _ = io.Copy(io.Discard, f.command)
	}
	_ = f.command.Close()
}

// releaseFiles ends this node for a command that asks on the admin socket, unless the cluster works.
func (s *Server) releaseFiles(w http.ResponseWriter) {
	if leader, _ := s.node.Leader(); leader != "" {
		http.Error(w, "the cluster has a quorum, so there is nothing to recover: "+leader+" leads", http.StatusConflict)
		return
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	s.tasks.Fail(&filesWanted{conn})
}
