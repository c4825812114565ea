package main

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	tlognote "github.com/transparency-dev/formats/note"
	"golang.org/x/mod/sumdb/note"

	"github.com/hexrdev/hexrd/audit"
)

// testLog has the keys of an audit log and of a witness. It signs any history, as a forger with the log's key would.
type testLog struct {
	t               *testing.T
	key             string // for --log-key
	policy          string // a file for --witnesses
	signer, witness note.Signer
}

func newTestLog(t *testing.T) *testLog {
	t.Helper()
	l := &testLog{t: t}
	private, public, err := note.GenerateKey(rand.Reader, audit.Checkpoint{}.Origin())
	l.check(err)
	l.key = public
	l.signer, err = note.NewSigner(private)
	l.check(err)

	private, public, err = note.GenerateKey(rand.Reader, "witness.example/w1")
	l.check(err)
	l.witness, err = tlognote.NewSignerForCosignatureV1(private)
	l.check(err)
	public, err = tlognote.VKeyToCosignatureV1(public)
	l.check(err)
	l.policy = l.file([]byte("witness w1 " + public + "\nquorum w1\n"))
	return l
}

func (l *testLog) check(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *testLog) file(content []byte) string {
	l.t.Helper()
	name := filepath.Join(l.t.TempDir(), "file")
	l.check(os.WriteFile(name, content, 0o600))
	return name
}

// rowTime is the time of a row in an honest history, which has one row a second.
func rowTime(index int) time.Time { return time.Date(2020, 1, 1, 0, 0, index, 0, time.UTC) }

// rowFlag is rowTime for --since and --until.
func rowFlag(index int) string { return rowTime(index).Format(time.RFC3339) }

// testArchive is an archive in a stand-in for S3, which records the files that are read.
type testArchive struct {
	log   *testLog
	place string

	mu         sync.Mutex
	files      map[string][]byte
	read       []string
	beforeRead func(r *http.Request, name string) // may be nil
}

// archive writes an archive of size rows. edit may change each row before it is signed, and may be nil.
func (l *testLog) archive(size int, edit func(*audit.Row)) *testArchive {
	l.t.Helper()
	a := &testArchive{log: l, files: map[string][]byte{}}
	tree, edge := audit.NewTree(), audit.Edge{}
	for index := range uint64(size) {
		row := audit.Row{
			Index: index, Time: rowTime(int(index)).UnixNano(), Node: "n1", Caller: "spiffe://example.org/agent/acme/bot/main",
			SVID: audit.SVIDX509, Operation: audit.OpGet, Path: "api-keys/openai", Outcome: audit.Granted,
		}
		if edit != nil {
			edit(&row)
		}
		encoded, err := audit.AppendRow(nil, &row)
		l.check(err)
		entry, bundle := audit.Entry(encoded), audit.TileID{Index: index / audit.TileWidth}
		a.addItem(archiveFile("rows", bundle.Index, bundle.Width(uint64(size))), encoded)
		a.addItem(archiveFile("tile/entries", bundle.Index, bundle.Width(uint64(size))), entry[:])
		l.check(tree.Append(audit.LeafHash(entry), func(level uint, index uint64, hash []byte) {
			if id, full := edge.Add(level, index, hash); full != nil {
				a.addTile(id, full)
			}
		}))
	}
	for id, partial := range edge {
		a.addTile(id, partial)
	}
	root, err := tree.Root()
	l.check(err)
	a.files["checkpoint"], err = note.Sign(&note.Note{Text: audit.Checkpoint{Size: tree.Size(), Root: root}.Text()}, l.signer, l.witness)
	l.check(err)

	server := httptest.NewServer(a)
	l.t.Cleanup(server.Close)
	a.place = "s3://audit/?region=eu-west-1&anonymous=true&use_path_style=true&endpoint=" + server.URL
	return a
}

func archiveFile(folder string, index uint64, width int) string {
	name := fmt.Sprintf("%s/%03d", folder, index)
	if index >= 1000 {
		name = fmt.Sprintf("%s/x%03d/%03d", folder, index/1000, index%1000)
	}
	if width < audit.TileWidth {
		name += fmt.Sprint(".p/", width)
	}
	return name
}

func (a *testArchive) addItem(name string, item []byte) {
	a.files[name] = append(binary.BigEndian.AppendUint16(a.files[name], uint16(len(item))), item...)
}

func (a *testArchive) addTile(id audit.TileID, hashes [][32]byte) {
	name := archiveFile(fmt.Sprint("tile/", id.Level), id.Index, len(hashes))
	for _, h := range hashes {
		a.files[name] = append(a.files[name], h[:]...)
	}
}

func (a *testArchive) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, "/audit/")
	a.mu.Lock()
	a.read = append(a.read, name)
	data, beforeRead := a.files[name], a.beforeRead
	a.mu.Unlock()
	if beforeRead != nil {
		beforeRead(r, name)
	}
	if data == nil {
		http.Error(w, "<Error><Code>NoSuchKey</Code></Error>", http.StatusNotFound)
		return
	}
	_, _ = w.Write(data)
}

func (a *testArchive) get(name string) []byte {
	a.log.t.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.files[name] == nil {
		a.log.t.Fatalf("the test's archive has no file %s", name)
	}
	return slices.Clone(a.files[name])
}

// put replaces a file, or deletes it if data is nil.
func (a *testArchive) put(name string, data []byte) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.files[name] = data
}

// onRead calls fn before each file is served.
func (a *testArchive) onRead(fn func(r *http.Request, name string)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.beforeRead = fn
}

// filesRead lists the latest command's requests for files whose names have this prefix.
func (a *testArchive) filesRead(prefix string) []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(a.read), func(name string) bool { return !strings.HasPrefix(name, prefix) })
}

// expect runs `hexrd audit` on the archive, and requires an exit code and a piece of output. It returns all output.
func (a *testArchive) expect(code int, want string, args ...string) string {
	a.log.t.Helper()
	a.mu.Lock()
	a.read = nil
	a.mu.Unlock()
	var out strings.Builder
	all := slices.Concat([]string{"audit"}, args, []string{"--archive", a.place, "--log-key", a.log.key})
	if got := execute(a.log.t.Context(), all, nil, &out, &out); got != code || !strings.Contains(out.String(), want) {
		a.log.t.Errorf("hexrd audit %s: want exit code %d and %q, got %d and:\n%s", strings.Join(args, " "), code, want, got, &out)
	}
	return out.String()
}
