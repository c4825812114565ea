package install

import (
	"bytes"
	"strings"
	"testing"
)

// validEnv stays as it is: each "export" in it is a name, a comment or part of a value.
const validEnv = "# it's caf\xe9\n; export A=1\n\n  A = it's $HOME # text\nexport=1\nexport =2\nB='a\nexport C=1\n' \"\\\"\nexport D=1\"\nE=a\\\nexport F=1\nG=\n"

func TestEnvLosesOnlyExport(t *testing.T) {
	t.Parallel()
	got, err := cleanEnv([]byte("export X='a b'\n" + validEnv + " export\t Y=export Z"))
	if want := "X='a b'\n" + validEnv + "Y=export Z"; err != nil || string(got) != want {
		t.Errorf("%q, %v", got, err)
	}
}

func TestInvalidEnvIsNotQuoted(t *testing.T) {
	t.Parallel()
	for _, line := range []string{
		"hunter2", "hunter2/b==", "A: hunter2", "A-B=hunter2", "1A=hunter2", "=hunter2", "set A=hunter2", "export export A=hunter2",
		"A='hunter2", `A= "hunter2\"`, "A=hunter2\xff", "A=hunter2\x00", "A=hunter2\uffff",
	} {
		_, err := cleanEnv([]byte("export A='1\n2'\n" + line + "\nB=1\n"))
		if err == nil || !strings.HasPrefix(err.Error(), "line 3 ") || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", line, err)
		}
	}
}

func FuzzCleanEnv(f *testing.F) {
	f.Add([]byte(validEnv + "export A=1"))
	f.Fuzz(func(t *testing.T, text []byte) {
		clean, err := cleanEnv(text)
		if err != nil {
			return
		}
		if again, err := cleanEnv(clean); err != nil || !bytes.Equal(again, clean) || !bytes.Contains(text, []byte("export")) && !bytes.Equal(clean, text) {
			t.Errorf("%q became %q, and then %q: %v", text, clean, again, err)
		}
	})
}
