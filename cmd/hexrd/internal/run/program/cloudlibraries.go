package program

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// cloudLibrary says how the official libraries and command lines of a provider find a token.
type cloudLibrary struct {
	// variables returns what to set, and writes what has to be in a file beside the token.
	variables func(role *hexrv1.CloudRole, dir, token string) (map[string]string, error)
	replaces  []string // variables that hold other credentials, which would come first
}

var cloudLibraries = map[string]cloudLibrary{
	"aws": {awsVariables, []string{
		"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_PROFILE", "AWS_DEFAULT_PROFILE", "AWS_BEARER_TOKEN_BEDROCK",
	}},
	"gcp": {googleVariables, []string{"CLOUDSDK_AUTH_ACCESS_TOKEN_FILE", "CLOUDSDK_AUTH_IMPERSONATE_SERVICE_ACCOUNT"}},
	"azure": {azureVariables, []string{
		"AZURE_CLIENT_SECRET", "AZURE_CLIENT_CERTIFICATE_PATH", "AZURE_USERNAME", "AZURE_PASSWORD",
		"AZURE_TOKEN_CREDENTIALS", // may say that no token is looked for
	}},
	"anthropic": {anthropicVariables, []string{
		"ANTHROPIC_API_KEY", "ANTHROPIC_AUTH_TOKEN", "ANTHROPIC_PROFILE", "ANTHROPIC_IDENTITY_TOKEN",
		"ANTHROPIC_BASE_URL", "ANTHROPIC_API_URL", // may lead to a broker, which knows the placeholder that was in ANTHROPIC_API_KEY
	}},
}

// awsVariables also replaces the user's configuration: some libraries look for keys there before they look for a token.
func awsVariables(role *hexrv1.CloudRole, dir, token string) (map[string]string, error) {
	settings := role.GetSettings()
	config := filepath.Join(dir, "aws-config")
	vars := map[string]string{
		"AWS_WEB_IDENTITY_TOKEN_FILE": token, "AWS_ROLE_ARN": settings["role_arn"],
		"AWS_CONFIG_FILE": config, "AWS_SHARED_CREDENTIALS_FILE": config,
		// The command line keeps credentials on disk by this name: with a new one no later program finds them.
		"AWS_ROLE_SESSION_NAME": "hexrd-" + strings.ToLower(rand.Text()),
	}
	text := fmt.Sprintf("[default]\nrole_arn = %s\nweb_identity_token_file = %s\n", settings["role_arn"], token)
	if region := settings["region"]; region != "" {
		vars["AWS_REGION"], vars["AWS_DEFAULT_REGION"] = region, region
		text += "region = " + region + "\n"
	}
	return vars, os.WriteFile(config, []byte(text), 0o600)
}

func googleVariables(role *hexrv1.CloudRole, dir, token string) (map[string]string, error) {
	account := map[string]any{ //nolint:gosec // no credential is in it
		"type": "external_account", "audience": role.GetAudience(), "subject_token_type": "urn:ietf:params:oauth:token-type:jwt",
		"token_url": "https://sts.googleapis.com/v1/token", "credential_source": map[string]string{"file": token},
	}
	if name := role.GetSettings()["service_account"]; name != "" {
		account["service_account_impersonation_url"] = "https://iamcredentials.googleapis.com/v1/projects/-/serviceAccounts/" + name + ":generateAccessToken"
		account["service_account_impersonation"] = map[string]int{"token_lifetime_seconds": 900}
	}
	text, err := json.Marshal(account)
	if err != nil {
		return nil, err
	}
	file := filepath.Join(dir, "google.json")
	vars := map[string]string{"GOOGLE_APPLICATION_CREDENTIALS": file, "CLOUDSDK_AUTH_CREDENTIAL_FILE_OVERRIDE": file}
	if project := role.GetSettings()["project"]; project != "" {
		vars["GOOGLE_CLOUD_PROJECT"], vars["CLOUDSDK_CORE_PROJECT"] = project, project
	}
	return vars, os.WriteFile(file, text, 0o600)
}

func azureVariables(role *hexrv1.CloudRole, _, token string) (map[string]string, error) {
	return map[string]string{
		"AZURE_FEDERATED_TOKEN_FILE": token, "AZURE_AUTHORITY_HOST": "https://login.microsoftonline.com/",
		"AZURE_TENANT_ID": role.GetSettings()["tenant_id"], "AZURE_CLIENT_ID": role.GetSettings()["client_id"],
	}, nil
}

func anthropicVariables(role *hexrv1.CloudRole, _, token string) (map[string]string, error) {
	vars := map[string]string{"ANTHROPIC_IDENTITY_TOKEN_FILE": token}
	for name, value := range role.GetSettings() { // federation_rule_id, organization_id, service_account_id, workspace_id
		vars["ANTHROPIC_"+strings.ToUpper(name)] = value
	}
	return vars, nil
}
