package consent

// quirks has what providers' metadata doesn't say, by the origin of the consent page.
var quirks = map[string]struct {
	hasPKCE           bool              // although it is not advertised
	offline           map[string]string // the page's parameters that get a refresh token
	refreshNeedsScope bool              // although RFC 6749 makes it optional
}{
	"https://accounts.google.com": {offline: map[string]string{"access_type": "offline", "prompt": "consent"}},
	// Entra needs no prompt=consent, which would stop users for whom only an administrator may consent.
	// Without scope, it refuses to refresh a token for the application's own API (AADSTS90009).
	"https://login.microsoftonline.com": {hasPKCE: true, refreshNeedsScope: true},
}

// offlineParams returns what the consent page needs, beside scopes, for the provider to issue a refresh token.
func (c *Config) offlineParams() map[string]string {
	if provider, known := quirks[origin(c.AuthURL)]; known {
		return provider.offline
	}
	if c.server.hasOfflineAccess() { // OpenID Connect ignores that scope without prompt=consent
		return map[string]string{"prompt": "consent"}
	}
	return nil
}
