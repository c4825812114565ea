package ui

import (
	"context"
	"fmt"
	"net/http"
	"strconv"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/audit"
)

// showAccess shows one row of the audit.
func (s *Server) showAccess(w http.ResponseWriter, r *http.Request) {
	index, err := strconv.ParseUint(r.PathValue("index"), 10, 64)
	rows, _ := s.current().feed.newest()
	for _, row := range rows {
		if err == nil && row.GetIndex() == index {
			s.render(w, r, "access", row)
			return
		}
	}
	s.fail(w, r, http.StatusNotFound, fmt.Errorf("the console keeps only the newest %d accesses, and row %s is not among them: use `hexrd audit query`",
		maxRows, r.PathValue("index")))
}

// proveAccess gives the proof that a row is in the audit, as a file that `hexrd audit verify-proof` reads.
func (s *Server) proveAccess(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), callTimeout)
	defer cancel()
	index, err := strconv.ParseUint(r.PathValue("index"), 10, 64)
	if err != nil {
		http.NotFound(w, r)
		return
	}
	signed, err := s.current().client.AuditCheckpoint(ctx, &hexrv1.CheckpointRequest{Prove: &index})
	if err != nil {
		s.fail(w, r, statusOf(err), err)
		return
	}
	text, err := audit.Proof{Row: signed.GetRow(), Hashes: signed.GetProof(), Checkpoint: []byte(signed.GetCheckpoint())}.Marshal()
	if err != nil {
		s.fail(w, r, http.StatusBadGateway, err)
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Content-Disposition", fmt.Sprintf("attachment; filename=%q", fmt.Sprintf("access-%d.proof", index)))
	_, _ = w.Write(text)
}
