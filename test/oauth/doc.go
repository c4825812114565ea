// Package oauth tests brokered access tokens with real processes: three nodes, brokers, npm's oidc-provider, git and gh.
// GitHub and the APIs that accept the tokens are stand-ins. `make test-oauth` runs it.
package oauth
