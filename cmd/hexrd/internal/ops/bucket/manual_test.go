package bucket

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
)

// documented returns text, which the manual must show as code.
func documented(t *testing.T, text string) string {
	t.Helper()
	manual, err := os.ReadFile("../../../../../docs/disaster-recovery.md")
	if err != nil || !strings.Contains(string(manual), "`"+text+"`") {
		t.Fatalf("the manual lacks %s: %v", text, err)
	}
	return text
}

func TestManualNamesTheAzureAccount(t *testing.T) {
	for _, name := range []string{"AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_CONNECTION_STRING", "AZURE_STORAGEBLOB_CONNECTIONSTRING"} {
		t.Setenv(name, "")
	}
	t.Setenv("AZURE_STORAGE_SAS_TOKEN", "sig=test") // so that the client looks for no other credentials
	var path atomic.Value
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path.Store(r.URL.Path)
		w.WriteHeader(http.StatusCreated)
	}))
	defer server.Close()
	emulator := "&protocol=http&localemu=true&domain=" + server.Listener.Addr().String()
	if _, err := OpenFolder(t.Context(), "azblob://CONTAINER/?"+emulator); err == nil {
		t.Error("a container opens without an account")
	}
	f, err := OpenFolder(t.Context(), documented(t, "azblob://CONTAINER/?storage_account=ACCOUNT")+emulator)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	if err := f.Put(t.Context(), "a", []byte("rows")); err != nil || path.Load() != "/ACCOUNT/CONTAINER/a" {
		t.Errorf("the file went to %v: %v", path.Load(), err)
	}
}

// TestManualTurnsOffS3Checksums: Object Lock requires a checksum, and some other stores reject it.
func TestManualTurnsOffS3Checksums(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	var sent atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		sent.Store(r.Header.Get("X-Amz-Sdk-Checksum-Algorithm")+r.Header.Get("X-Amz-Checksum-Crc32") != "")
	}))
	defer server.Close()
	for option, want := range map[string]bool{"": true, documented(t, "&request_checksum_calculation=when_required"): false} {
		f := openS3(t, "backups/", server.URL+option)
		if err := f.Put(t.Context(), "a", []byte("rows")); err != nil || sent.Load() != want {
			t.Errorf("%q: an archive's file has a checksum: %t, %v", option, sent.Load(), err)
		}
		if _, err := f.Upload(t.Context(), "b", strings.NewReader("sealed")); err != nil || sent.Load() != want {
			t.Errorf("%q: a backup has a checksum: %t, %v", option, sent.Load(), err)
		}
	}
}
