package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"filippo.io/age"
)

// passphraseFiles returns the ways in which editors save a line.
func passphraseFiles(line string) (files [][]byte) {
	for _, end := range []string{"", "\n", "\r\n", "\r\nmore\r\n"} {
		files = append(files, []byte(line+end), []byte("\ufeff"+line+end))
		for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
			wide, _ := binary.Append(nil, order, utf16.Encode([]rune("\ufeff"+line+end)))
			files = append(files, wide)
		}
	}
	return files
}

func TestPassphraseFilesMeanTheirWords(t *testing.T) {
	t.Parallel()
	for _, want := range []string{" open sesame ", "Sesam, öffne dich", "上一ਅ一🔑", ""} { // 上 is U+4E0A
		for _, file := range passphraseFiles(want) {
			var got string
			p, err := scanPassphrase(iotest.OneByteReader(bytes.NewReader(file)))
			if err == nil {
				got, err = p.words, p.unfit
			}
			if got != want || (err != nil) != (want == "") {
				t.Errorf("%q means %q: %v", file, got, err)
			}
		}
	}
	for _, file := range []string{"p\x00w\x00\n", "\xff\xfep\x00w", "\xff\xfep\x00abc\n"} {
		if p, err := scanPassphrase(strings.NewReader(file)); err != nil || !strings.Contains(fmt.Sprint(p.unfit), "save it as UTF-8") {
			t.Errorf("%q may encrypt a new backup: %v, %v", file, p.unfit, err)
		}
	}
}

// FuzzPassphrase checks that a file still opens the backup that hexrd 0.3.0 encrypted with it.
func FuzzPassphrase(f *testing.F) {
	for _, line := range []string{"open sesame", "ö上", "p\x00w\x00", "a\rb", ""} {
		for _, file := range passphraseFiles(line) {
			f.Add(file)
		}
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		lines := bufio.NewScanner(bytes.NewReader(file))
		lines.Scan()
		to, err := age.NewScryptRecipient(string(withoutMark(lines.Bytes())))
		if err != nil || len(file) >= bufio.MaxScanTokenSize {
			return
		}
		to.SetWorkFactor(1)
		var backup bytes.Buffer
		if _, err := age.Encrypt(&backup, to); err != nil {
			t.Fatal(err)
		}
		p, _ := scanPassphrase(bytes.NewReader(file))
		if _, err := age.Decrypt(&backup, p.identities()...); err != nil {
			t.Errorf("%q: %v", file, err)
		}
	})
}
