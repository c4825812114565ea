package bucket

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"mime"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/api/storage/v1"
)

// googleStorage is as much of Google's JSON API as a bucket of backups needs: whole and chunked uploads, downloads, lists of
// two objects at a time, deletions. It takes calls with a token alone.
type googleStorage struct {
	mu      sync.Mutex
	objects map[string][]byte
	uploads map[string][]byte // that are not complete
}

// startGoogle answers 403 to the refused patterns.
func startGoogle(t *testing.T, refused ...string) *httptest.Server {
	t.Helper()
	g := &googleStorage{objects: map[string][]byte{}, uploads: map[string][]byte{}}
	mux := http.NewServeMux()
	for pattern, handle := range map[string]http.HandlerFunc{
		"POST /upload/storage/v1/b/backups/o": g.begin, "POST /chunks/{name...}": g.chunk, "GET /storage/v1/b/backups/o": g.list,
		"GET /storage/v1/b/backups/o/{name}": g.download, "DELETE /storage/v1/b/backups/o/{name}": g.remove,
	} {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if r.Header.Get("Authorization") != "Bearer a-token" {
				http.Error(w, "no token", http.StatusUnauthorized)
				return
			}
			if slices.Contains(refused, pattern) {
				http.Error(w, "no permission", http.StatusForbidden)
				return
			}
			g.mu.Lock()
			defer g.mu.Unlock()
			handle(w, r)
		})
	}
	mux.HandleFunc("POST /token", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"access_token": "a-token", "token_type": "Bearer", "expires_in": 3600}`)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	t.Setenv("GOOGLE_APPLICATION_CREDENTIALS", serviceAccount(t, server.URL+"/token"))
	return server
}

// serviceAccount writes a key file as Google's console makes it.
func serviceAccount(t *testing.T, tokens string) string {
	t.Helper()
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})
	account, err := json.Marshal(map[string]string{
		"type": "service_account", "client_email": "backup@test", "private_key": string(text), "token_uri": tokens,
	})
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "account.json")
	if err := os.WriteFile(file, account, 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func answer(w http.ResponseWriter, what any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(what)
}

// whole stores a small object, which comes in one request after its metadata.
func (g *googleStorage) whole(w http.ResponseWriter, r *http.Request) {
	_, params, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	parts := multipart.NewReader(r.Body, params["boundary"])
	var object storage.Object
	part, err := parts.NextPart()
	if err == nil {
		err = json.NewDecoder(part).Decode(&object)
	}
	if err == nil {
		part, err = parts.NextPart()
	}
	if err == nil {
		g.objects[object.Name], err = io.ReadAll(part)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	answer(w, object)
}

func (g *googleStorage) begin(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("uploadType") == "multipart" {
		g.whole(w, r)
		return
	}
	var object storage.Object
	if r.FormValue("uploadType") != "resumable" || json.NewDecoder(r.Body).Decode(&object) != nil {
		http.Error(w, "large objects come in chunks", http.StatusBadRequest)
		return
	}
	if g.objects[object.Name] != nil && r.FormValue("ifGenerationMatch") == "0" {
		http.Error(w, "the object exists", http.StatusPreconditionFailed)
		return
	}
	g.uploads[object.Name] = nil
	w.Header().Set("Location", "http://"+r.Host+"/chunks/"+object.Name)
}

func (g *googleStorage) chunk(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	data, err := io.ReadAll(r.Body)
	all := append(g.uploads[name], data...)
	place, total, _ := strings.Cut(strings.TrimPrefix(r.Header.Get("Content-Range"), "bytes "), "/")
	if want := fmt.Sprintf("%d-%d", len(all)-len(data), len(all)-1); err != nil || place != want && place != "*" {
		http.Error(w, "the chunk is not "+want, http.StatusBadRequest)
		return
	}
	g.uploads[name] = all
	if total == "*" {
		w.Header().Set("X-Http-Status-Code-Override", "308")
		return
	}
	g.objects[name] = all
	answer(w, storage.Object{Name: name})
}

func (g *googleStorage) list(w http.ResponseWriter, r *http.Request) {
	const most = 2
	var page storage.Objects
	for _, name := range slices.Sorted(maps.Keys(g.objects)) {
		if !strings.HasPrefix(name, r.FormValue("prefix")) || name <= r.FormValue("pageToken") {
			continue
		}
		if len(page.Items) == most {
			page.NextPageToken = page.Items[most-1].Name
			break
		}
		page.Items = append(page.Items, &storage.Object{Name: name})
	}
	answer(w, page)
}

func (g *googleStorage) download(w http.ResponseWriter, r *http.Request) {
	data, ok := g.objects[r.PathValue("name")]
	if !ok || r.FormValue("alt") != "media" {
		http.NotFound(w, r)
		return
	}
	_, _ = w.Write(data)
}

func (g *googleStorage) remove(w http.ResponseWriter, r *http.Request) {
	delete(g.objects, r.PathValue("name"))
	w.WriteHeader(http.StatusNoContent)
}
