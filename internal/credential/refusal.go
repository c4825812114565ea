package credential

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"golang.org/x/oauth2"
)

// outageCodes may come with any status. Slack's come with 200.
var outageCodes = []string{
	"server_error", "temporarily_unavailable", // RFC 6749
	"service_unavailable", "internal_error", "fatal_error", "request_timeout", "ratelimited", // Slack
}

// IsOutage reports whether a provider's status and error code, which may be empty, say nothing about the request.
func IsOutage(status int, code string) bool {
	return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout ||
		slices.Contains(outageCodes, code)
}

// Refusal returns the response in an error of package oauth2, if the token endpoint decided against the request.
// The response may quote secrets.
func Refusal(err error) (*oauth2.RetrieveError, bool) {
	answer, ok := errors.AsType[*oauth2.RetrieveError](err)
	return answer, ok && !IsOutage(answer.Response.StatusCode, answer.ErrorCode)
}

// deadGrants are the ways to say that a refresh token needs new consent.
var deadGrants = []struct {
	field, value string
	status       int // 0: any
}{
	{"error", "invalid_grant", 0},                          // RFC 6749
	{"error", "unauthorized_client", http.StatusForbidden}, // Atlassian; with 400 or 401, it is about the client
	{"error", "interaction_required", 0},                   // Entra
	{"error", "consent_required", 0},                       // Entra
	{"error", "bad_refresh_token", 0},                      // GitHub
	{"status", "BAD_REFRESH_TOKEN", 0},                     // HubSpot
	{"error", "invalid_refresh_token", 0},                  // Slack
	{"error", "token_revoked", 0},                          // Slack
	{"error", "token_expired", 0},                          // Slack
	{"error", "account_inactive", 0},                       // Slack

	// Dex's code is invalid_request, which it also uses for a malformed request.
	{"error_description", "Refresh token is invalid or has already been claimed by another client.", 0},
	{"error_description", "Refresh token expired.", 0},
}

// IsDeadGrant reports whether a refresh failed because the provider rejects the refresh token.
func IsDeadGrant(err error) bool {
	answer, ok := Refusal(err)
	if !ok {
		return false
	}
	fields := map[string]string{"error": answer.ErrorCode}
	_ = json.Unmarshal(answer.Body, &fields) // GitHub sends a form
	for _, sign := range deadGrants {
		if fields[sign.field] == sign.value && (sign.status == 0 || sign.status == answer.Response.StatusCode) {
			return true
		}
	}
	return false
}
