package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

// TestPlaces: a backup has its name only once it is whole, and old ones go, in a directory and with the official
// clients in buckets of AWS and Google.
func TestPlaces(t *testing.T) {
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_EC2_METADATA_DISABLED": "true"} {
		t.Setenv(name, value)
	}
	s3 := s3mem.New()
	if err := s3.CreateBucket("backups"); err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(gofakes3.New(s3).Server())
	t.Cleanup(server.Close)
	google := startGoogle(t)
	for name, at := range map[string]func(name string) string{
		"file": func(name string) string { return "file:" + filepath.ToSlash(t.TempDir()) + "/" + name },
		"s3": func(name string) string {
			return "s3://backups/hexrd/" + name + "?region=eu-central-1&use_path_style=true&endpoint=" + server.URL
		},
		"gs": func(name string) string {
			return "gs://backups/hexrd/" + name + "?endpoint=" + google.URL + "/storage/v1/"
		},
	} {
		t.Run(name, func(t *testing.T) { keepsBackups(t, at("")) })
	}
}

func keepsBackups(t *testing.T, folder string) {
	ctx := t.Context()
	p, err := Open(ctx, folder)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = p.Close() }()
	data := bytes.Repeat([]byte("sealed"), 2<<20) // several parts
	broken := io.MultiReader(bytes.NewReader(data), iotest.ErrReader(errors.New("the node ended")))
	begin := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	if _, _, err := p.write(ctx, "aa", begin, broken); err == nil || !strings.Contains(err.Error(), "the node ended") {
		t.Errorf("half a backup: %v", err)
	}
	if names, err := p.list(ctx, ""); err != nil || len(names) != 0 {
		t.Errorf("half a backup has a name: %q %v", names, err)
	}
	var made []string
	for i := range 4 {
		for _, cluster := range []string{"aa", "bb"} {
			name, size, err := p.write(ctx, cluster, begin.Add(time.Duration(i)*time.Hour), bytes.NewReader(data))
			if err != nil || size != int64(len(data)) {
				t.Fatalf("%d bytes: %v", size, err)
			}
			made = append(made, name)
		}
	}
	if err := p.prune(ctx, "aa", 2); err != nil {
		t.Fatal(err)
	}
	slices.Sort(made)
	if left, err := p.list(ctx, ""); err != nil || !slices.Equal(left, made[2:]) {
		t.Errorf("%q are left of %q: %v", left, made, err)
	}
	if at, err := p.newest(ctx, "aa"); err != nil || !at.Equal(begin.Add(3*time.Hour)) {
		t.Errorf("the newest one is of %s: %v", at, err)
	}
	if _, _, err := p.write(ctx, "aa.0f", begin.Add(2*time.Minute), bytes.NewReader(data)); err != nil {
		t.Fatal(err)
	}
	if err := p.prune(ctx, "aa", 2); err != nil {
		t.Fatal(err)
	}
	if left, err := p.list(ctx, ""); err != nil || len(left) != len(made)-1 {
		t.Errorf("%q are left: a cluster deletes what it made before or after a recovery, %v", left, err)
	}
	if err := p.bucket.WriteAll(ctx, p.folder+"hexrd-bb-20260102T000000Z.backup.18f4.tmp", data, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Read(ctx); err == nil || !strings.HasSuffix(err.Error(), "hexrd-bb-20260101T030000Z.backup") || strings.Contains(err.Error(), "aa.0f") {
		t.Errorf("the newest ones are not named last: %v", err)
	}
	p.name = "absent"
	if _, err := p.Read(ctx); err == nil || !strings.Contains(err.Error(), "there is no backup absent") {
		t.Errorf("a backup that is not there: %v", err)
	}
	p.name = made[2]
	if got := readAll(ctx, t, p); !bytes.Equal(got, data) {
		t.Errorf("%d bytes come back of %d", len(got), len(data))
	}
}

func readAll(ctx context.Context, t *testing.T, p *Place) []byte {
	t.Helper()
	r, err := p.Read(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = r.Close() }()
	got, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return got
}
