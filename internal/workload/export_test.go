package workload

// SetCurrent replaces what the server holds, without waking it.
func (s *Server) SetCurrent(i Issued) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current = i
}
