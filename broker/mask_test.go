package broker

import (
	"encoding/json"
	"html"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// pieces is a body that arrives in them.
type pieces []string

func (p *pieces) Read(b []byte) (int, error) {
	if len(*p) == 0 {
		return 0, io.EOF
	}
	n := copy(b, (*p)[0])
	if (*p)[0] = (*p)[0][n:]; (*p)[0] == "" {
		*p = (*p)[1:]
	}
	return n, nil
}

// TestMask: in whichever pieces a text arrives, its length stays, all of it passes, and no value does.
func TestMask(t *testing.T) {
	const value = "aabaabaac" // its beginnings look like each other
	rapid.Check(t, func(t *rapid.T) {
		arrives := pieces(rapid.SliceOf(rapid.SampledFrom([]string{value, "a", "ab", "aab", "aabaa", "baabaac", "c", "x", "\n"})).Draw(t, "pieces"))
		whole := strings.Join(arrives, "")
		resp := &http.Response{Request: &http.Request{}, Body: io.NopCloser(&arrives)}
		got, err := io.ReadAll(newMask([]byte(value)).body(resp))
		if err != nil || len(got) != len(whole) || strings.Contains(string(got), value) {
			t.Fatalf("%q became %q: %v", whole, got, err)
		}
		for i := range got {
			if got[i] != whole[i] && got[i] != '*' {
				t.Fatalf("%q became %q", whole, got)
			}
		}
	})
}

// TestMaskWaitsForTheWholeValue: also where the value, or the form in which it comes, has what ends other words.
func TestMaskWaitsForTheWholeValue(t *testing.T) {
	const value = `correct horse,"battery"`
	for _, form := range []string{value, strings.Join(strings.Split(value, ""), "\x00"), html.EscapeString(value)} {
		if got := maskByBytes(t, value, form); got != strings.Repeat("*", len(form)) {
			t.Errorf("%q passes as %q", form, got)
		}
	}
}

// TestMaskKnowsForms: a service repeats a value as its language escapes it.
func TestMaskKnowsForms(t *testing.T) {
	const value = `Ab/c+d=e"f&g<h\i j`
	inJSON, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	lower := strings.NewReplacer("%2F", "%2f", "%2B", "%2b", "%3D", "%3d", "%3C", "%3c", "%5C", "%5c").Replace(url.QueryEscape(value))
	for _, form := range []string{
		value, string(inJSON[1 : len(inJSON)-1]), strings.ReplaceAll(value, "/", `\/`), html.EscapeString(value), url.QueryEscape(value), lower,
		url.QueryEscape(url.QueryEscape(value)), // in a redirect to a login page
		strings.ReplaceAll(url.QueryEscape(value), "+", "%20"),
		"A\x00" + strings.Join(strings.Split(value[1:], ""), "\x00") + "\x00",
	} {
		text := []byte(form)
		newMask([]byte(value)).hide(text, []byte(form))
		if got := strings.Trim(string(text), "*\x00"); got != "" {
			t.Errorf("of %q one sees %q", form, got)
		}
	}
}

// TestMaskHidesTheCoreOfOtherForms: however a service escapes a base64 key, no usable one passes.
func TestMaskHidesTheCoreOfOtherForms(t *testing.T) {
	const value, core = "Zm9v+YmFy/c2VjcmV0S2V5MTIzNA==", "c2VjcmV0S2V5MTIzNA"
	for name, form := range map[string]string{
		"Gson":   strings.ReplaceAll(value, "=", `\u003d`),
		".NET":   strings.ReplaceAll(value, "+", `\u002B`),
		"Python": strings.NewReplacer("+", "%2B", "=", "%3D").Replace(value),
	} {
		if got := maskByBytes(t, value, form); got != strings.ReplaceAll(form, core, strings.Repeat("*", len(core))) {
			t.Errorf("of %s, %q passes", name, got)
		}
	}
	if got := maskByBytes(t, value, value); got != strings.Repeat("*", len(value)) {
		t.Errorf("of the key itself, %q passes", got)
	}
	if got := maskByBytes(t, "reporting-service/Xy7:k2", "reporting-service"); got != "reporting-service" {
		t.Errorf("a user name becomes %q", got)
	}
}

// maskByBytes masks a value in an answer that arrives byte by byte.
func maskByBytes(t *testing.T, value, answer string) string {
	t.Helper()
	arrives := pieces(strings.Split(answer, ""))
	got, err := io.ReadAll(newMask([]byte(value)).body(&http.Response{Request: &http.Request{}, Body: io.NopCloser(&arrives)}))
	if err != nil {
		t.Fatal(err)
	}
	return string(got)
}

func newMask(value []byte) (m mask) {
	m.addValue(value)
	return m
}
