package consent

// maxEarlierTokens bounds the requests of a logout.
const maxEarlierTokens = 16

// Replace makes s the successor of an older sign-in, and returns what the caller can revoke now. Some providers revoke all tokens
// of a session or grant together. So s keeps the tokens that may share its session, until it is revoked itself.
func (s *Session) Replace(old Session) (ended Session) {
	if old.RefreshToken == s.RefreshToken { // the provider handed it out again
		old.RefreshToken = ""
	}
	if !s.mayShareSession(old) {
		return old
	}
	tokens := old.refreshTokens()
	kept := min(len(tokens), maxEarlierTokens)
	s.EarlierTokens, old.EarlierTokens, old.RefreshToken = tokens[:kept], tokens[kept:], ""
	return old
}

// mayShareSession is true unless the ID tokens show otherwise. Many providers name no session in them.
func (s *Session) mayShareSession(other Session) bool {
	a, _ := claimsOf(s.IDToken)
	b, _ := claimsOf(other.IDToken)
	return s.RevocationURL == other.RevocationURL && s.ClientID == other.ClientID && a.Subject == b.Subject &&
		(a.Session == b.Session || a.Session == "" || b.Session == "")
}

// refreshTokens returns all of them, the newest first.
func (s *Session) refreshTokens() []string {
	if s.RefreshToken == "" {
		return s.EarlierTokens
	}
	return append([]string{s.RefreshToken}, s.EarlierTokens...)
}
