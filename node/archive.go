package node

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"

	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/seal"
)

// Snapshots and backups are archives:
//
//	"HXSNAP01" · size of the keyring 4 · keyring · number of files 4
//	for each file: size of its name 2 · name · size 8 · content
//	checksum of everything before it 32
//
// A snapshot has the keyring in clear: only members send it to each other, over mTLS. In its place a backup
// has a nodepb.BackupHeader, in which the keyring is sealed.

const (
	archiveMagic   = "HXSNAP01"
	maxArchiveKeys = 5 << 20 // the keyring, and what a backup has beside it
	maxFileName    = 255
	maxFiles       = 1 << 20
)

var errArchive = errors.New("the snapshot or backup is damaged or truncated")

type archiveFile struct {
	name string
	size int64
}

// checkpointFiles lists the files of a checkpoint, which never change.
func checkpointFiles(dir string) ([]archiveFile, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	files := make([]archiveFile, 0, len(entries))
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return nil, err
		}
		if !info.Mode().IsRegular() {
			return nil, fmt.Errorf("%s in a store copy is not a file", e.Name())
		}
		files = append(files, archiveFile{e.Name(), info.Size()})
	}
	return files, nil
}

// archiveSize is the exact length of an archive.
func archiveSize(keys []byte, files []archiveFile) int64 {
	n := int64(len(archiveMagic) + 4 + len(keys) + 4 + sha256.Size)
	for _, f := range files {
		n += int64(2+len(f.name)+8) + f.size
	}
	return n
}

// archiveChecksum is an HMAC of the archive's SHA-256, under a key of the cluster. Rows are sealed one by one. With a plain hash,
// anyone who can write to a backup could delete a row, such as the list of blocks, or put in one from an older backup.
func archiveChecksum(ring *seal.Keyring, sum hash.Hash) []byte {
	mac := ring.Opaque("archive checksum", string(sum.Sum(nil)))
	return mac[:]
}

// writeArchive streams a checkpoint.
func writeArchive(out io.Writer, ring *seal.Keyring, keys []byte, dir string, files []archiveFile) error {
	sum := sha256.New()
	w := io.MultiWriter(out, sum)
	head := binary.BigEndian.AppendUint32([]byte(archiveMagic), uint32(len(keys)))
	head = append(head, keys...)
	head = binary.BigEndian.AppendUint32(head, uint32(len(files)))
	if _, err := w.Write(head); err != nil {
		return err
	}
	for _, f := range files {
		if err := writeArchiveFile(w, dir, f); err != nil {
			return err
		}
	}
	_, err := out.Write(archiveChecksum(ring, sum))
	return err
}

func writeArchiveFile(w io.Writer, dir string, f archiveFile) error {
	head := binary.BigEndian.AppendUint16(nil, uint16(len(f.name)))
	head = append(head, f.name...)
	head = binary.BigEndian.AppendUint64(head, uint64(f.size))
	if _, err := w.Write(head); err != nil {
		return err
	}
	in, err := os.Open(filepath.Join(dir, f.name))
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }()
	n, err := io.Copy(w, io.LimitReader(in, f.size))
	if err == nil && n != f.size {
		err = fmt.Errorf("%w: %s shrank while it was read", errArchive, f.name)
	}
	return err
}

// readArchive unpacks an archive into dir, durably. It calls install with the keyring before it writes a file:
// without the keyring, nobody could read them after a crash. The keyring that install returns verifies the checksum.
func readArchive(in io.Reader, dir string, install func(keys []byte) (*seal.Keyring, error)) error {
	sum := sha256.New()
	r := io.TeeReader(in, sum)
	head := make([]byte, len(archiveMagic)+4)
	if _, err := io.ReadFull(r, head); err != nil {
		return readError(err)
	}
	n := binary.BigEndian.Uint32(head[len(archiveMagic):])
	if string(head[:len(archiveMagic)]) != archiveMagic || n > maxArchiveKeys {
		return errArchive
	}
	keys := make([]byte, n+4)
	if _, err := io.ReadFull(r, keys); err != nil {
		return readError(err)
	}
	count := binary.BigEndian.Uint32(keys[n:])
	if count > maxFiles {
		return errArchive
	}
	ring, err := install(keys[:n])
	if err != nil {
		return err
	}
	clear(keys)
	for range count {
		if err := readArchiveFile(r, dir); err != nil {
			return err
		}
	}
	want := archiveChecksum(ring, sum)
	got := make([]byte, sha256.Size)
	if _, err := io.ReadFull(in, got); err != nil {
		return readError(err)
	}
	if !hmac.Equal(got, want) {
		return fmt.Errorf("%w: checksum mismatch", errArchive)
	}
	return durable.SyncDir(dir)
}

func readArchiveFile(r io.Reader, dir string) error {
	var short [2]byte
	if _, err := io.ReadFull(r, short[:]); err != nil {
		return readError(err)
	}
	n := int(binary.BigEndian.Uint16(short[:]))
	if n == 0 || n > maxFileName {
		return errArchive
	}
	head := make([]byte, n+8)
	if _, err := io.ReadFull(r, head); err != nil {
		return readError(err)
	}
	name := string(head[:n])
	if name != filepath.Base(name) || name == "." || name == ".." {
		return errArchive
	}
	size := int64(binary.BigEndian.Uint64(head[n:]))
	if size < 0 {
		return errArchive
	}
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.CopyN(f, r, size)
	return errors.Join(readError(err), f.Sync(), f.Close())
}

// readError blames the archive only if it ends too early. A download that breaks says nothing about it.
func readError(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: unexpected end of data", errArchive)
	}
	return err
}
