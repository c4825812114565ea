package dotenv

import (
	"strings"
	"testing"
)

func TestIsSample(t *testing.T) {
	for want, values := range map[bool]string{
		true: `your_openai_api_key_here sk-proj-your-key ghp_your_token YOUR_API_KEY <token> sk-<key> [YOUR-KEY] sk-... sk-ant-api03-xxxx sk-ab****cdef
changeme change-me-in-production REPLACE_WITH_KEY api-key-goes-here TODO postgres://app:[YOUR-PASSWORD]@db/app https://your-resource.example
{your_api_key} {{OPENAI_API_KEY}} $OPENAI_API_KEY openai_api_key my-api-key dummy-key sk-example-key sk-placeholder-key YourOpenAIKeyHere
[SENSITIVE] [MASKED] [Filtered] (sensitive) ***REDACTED*** __hidden__ [REDACTED:api-key] your_api_key_1 <https://platform.openai.com>`,
		false: `sk-proj-Ab3_xxxQ9-your7 x 1 todo hidden secure [info] local-model ["key"] [::1] <a>b</a> <br/> {} {"a":1} $2b$10$abc https://blog.example/your-post postgres://app:hunter2@db/app`,
	} {
		for value := range strings.FieldsSeq(values) {
			if IsSample(value) != want {
				t.Errorf("IsSample(%q) is not %v", value, want)
			}
		}
	}
}
