package hexrv1

// Answered reports whether the member told its own state. If not, it has no applied index, lag, disk or version.
func (m *Member) Answered() bool { return m.GetState() != "unreachable" && m.GetState() != "joining" }
