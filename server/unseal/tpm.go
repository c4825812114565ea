package unseal

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"

	"github.com/google/go-tpm/tpm2"
	"github.com/google/go-tpm/tpm2/transport"
	"github.com/google/go-tpm/tpm2/transport/linuxtpm"
	"github.com/google/go-tpm/tpm2/transport/linuxudstpm"

	"github.com/hexrdev/hexrd/seal"
)

const defaultTPM = "/dev/tpmrm0" // the kernel's resource manager

// tpmDevice is the path of a TPM 2.0, or of an emulator's socket. It seals with its storage root
// key, which no other TPM has: a stolen disk opens on no other machine. No PCR is asked for, since
// each new kernel would lock the node out.
type tpmDevice string

// Wrap returns the sealed object's private and public part, each behind its length.
func (d tpmDevice) Wrap(_ context.Context, key []byte) (wrapped []byte, err error) {
	err = d.withRootKey(func(t transport.TPM, root tpm2.AuthHandle, encrypted func(tpm2.AuthOption) tpm2.Session) error {
		root.Auth = encrypted(tpm2.AESEncryption(128, tpm2.EncryptIn))
		made, err := tpm2.Create{
			ParentHandle: root,
			InSensitive: tpm2.TPM2BSensitiveCreate{Sensitive: &tpm2.TPMSSensitiveCreate{
				Data: tpm2.NewTPMUSensitiveCreate(&tpm2.TPM2BSensitiveData{Buffer: key}),
			}},
			InPublic: tpm2.New2B(tpm2.TPMTPublic{
				Type: tpm2.TPMAlgKeyedHash, NameAlg: tpm2.TPMAlgSHA256,
				ObjectAttributes: tpm2.TPMAObject{FixedTPM: true, FixedParent: true, UserWithAuth: true, NoDA: true},
			}),
		}.Execute(t)
		if err == nil {
			wrapped = append(tpm2.Marshal(made.OutPrivate), tpm2.Marshal(made.OutPublic)...)
		}
		return err
	})
	return wrapped, err
}

// Unwrap returns ErrWrongWrapper for what another TPM sealed.
func (d tpmDevice) Unwrap(_ context.Context, wrapped []byte) (key []byte, err error) {
	if len(wrapped) < 2 || len(wrapped) < 2+int(binary.BigEndian.Uint16(wrapped)) {
		return nil, seal.ErrWrongWrapper
	}
	end := 2 + int(binary.BigEndian.Uint16(wrapped))
	private, err := tpm2.Unmarshal[tpm2.TPM2BPrivate](wrapped[:end])
	if err != nil {
		return nil, seal.ErrWrongWrapper
	}
	public, err := tpm2.Unmarshal[tpm2.TPM2BPublic](wrapped[end:])
	if err != nil {
		return nil, seal.ErrWrongWrapper
	}
	err = d.withRootKey(func(t transport.TPM, root tpm2.AuthHandle, encrypted func(tpm2.AuthOption) tpm2.Session) error {
		loaded, err := tpm2.Load{ParentHandle: root, InPrivate: *private, InPublic: *public}.Execute(t)
		if errors.Is(err, tpm2.TPMRCIntegrity) {
			return fmt.Errorf("%w: it was sealed by another machine's TPM, or this TPM was cleared", seal.ErrWrongWrapper)
		}
		if err != nil {
			return err
		}
		defer flush(t, loaded.ObjectHandle)
		opened, err := tpm2.Unseal{ItemHandle: tpm2.AuthHandle{
			Handle: loaded.ObjectHandle, Name: loaded.Name, Auth: encrypted(tpm2.AESEncryption(128, tpm2.EncryptOut)),
		}}.Execute(t)
		if err == nil {
			key = opened.OutData.Buffer
		}
		return err
	})
	return key, err
}

// withRootKey calls do with the TPM's storage root key, and with what makes sessions: they encrypt
// what passes the wires between processor and TPM.
func (d tpmDevice) withRootKey(do func(transport.TPM, tpm2.AuthHandle, func(tpm2.AuthOption) tpm2.Session) error) error {
	t, err := d.open()
	if err != nil {
		return fmt.Errorf("open the TPM (check that it exists and that the node's user is in group tss): %w", err)
	}
	defer func() { _ = t.Close() }()
	root, err := tpm2.CreatePrimary{PrimaryHandle: tpm2.TPMRHOwner, InPublic: tpm2.New2B(tpm2.ECCSRKTemplate)}.Execute(t)
	if err != nil {
		return fmt.Errorf("the TPM's storage root key: %w", err)
	}
	defer flush(t, root.ObjectHandle)
	public, err := root.OutPublic.Contents()
	if err != nil {
		return err
	}
	encrypted := func(direction tpm2.AuthOption) tpm2.Session {
		return tpm2.HMAC(tpm2.TPMAlgSHA256, 16, direction, tpm2.Salted(root.ObjectHandle, *public))
	}
	return do(t, tpm2.AuthHandle{Handle: root.ObjectHandle, Name: root.Name, Auth: tpm2.PasswordAuth(nil)}, encrypted)
}

func (d tpmDevice) open() (transport.TPMCloser, error) {
	info, err := os.Stat(string(d))
	if err != nil {
		return nil, err
	}
	if info.Mode()&os.ModeSocket != 0 {
		return linuxudstpm.Open(string(d))
	}
	return linuxtpm.Open(string(d))
}

func flush(t transport.TPM, handle tpm2.TPMHandle) {
	_, _ = tpm2.FlushContext{FlushHandle: handle}.Execute(t)
}
