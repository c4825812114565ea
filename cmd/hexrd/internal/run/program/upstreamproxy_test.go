package program

import "testing"

func TestNoProxyExemptsNoBoundService(t *testing.T) {
	const before = "*, .corp.test,*.OpenAI.com ai.com,api.openai.com:443,openai.com.,api.*,https://api.openai.com/v1,all://,10.0.0.0/8,::1"
	if got := withoutServices(before, []string{"api.openai.com:443"}); got != ".corp.test,10.0.0.0/8,::1" {
		t.Error(got)
	}
}
