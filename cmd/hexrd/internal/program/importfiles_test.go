package program

import "testing"

func TestEmptyImportNamesNoFile(t *testing.T) {
	if d, err := ReadDotenv([]string{""}, nil); d != nil || err != nil {
		t.Errorf("got %v and %v, want no import and no error", d, err)
	}
}
