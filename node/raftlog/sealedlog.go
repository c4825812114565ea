package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/hexrdev/hexrd/internal/fault"
	"github.com/hexrdev/hexrd/seal"
)

const sealedLogFormat = 2

// sealedLog encrypts the content of every entry. The disk holds its index, term and type in clear. An
// entry opens only in its own place.
type sealedLog struct {
	raft.LogStore
	keys *seal.Keyring
	halt func(error) // is called when an entry can't be read: raft would panic
}

// additionalData binds a sealed entry to its cluster and place.
func (s sealedLog) additionalData(l *raft.Log) []byte {
	id := s.keys.ClusterID()
	ad := append([]byte{'l', 'o', 'g', sealedLogFormat}, id[:]...)
	ad = binary.BigEndian.AppendUint64(ad, l.Index)
	ad = binary.BigEndian.AppendUint64(ad, l.Term)
	return append(ad, byte(l.Type))
}

func (s sealedLog) StoreLog(l *raft.Log) error { return s.StoreLogs([]*raft.Log{l}) }

func (s sealedLog) StoreLogs(logs []*raft.Log) error {
	sealed := make([]*raft.Log, len(logs))
	for i, l := range logs {
		if len(l.Extensions) > 0 { // only raft's ApplyLog sets them
			return errors.New("the raft log stores no extensions")
		}
		data, err := s.keys.SealRow(s.additionalData(l), l.Data)
		if err != nil {
			return fmt.Errorf("seal log entry: %w", err)
		}
		sealed[i] = &raft.Log{Index: l.Index, Term: l.Term, Type: l.Type, Data: data, AppendedAt: l.AppendedAt}
	}
	fault.Point("log.sealed")
	err := s.LogStore.StoreLogs(sealed)
	fault.Point("log.stored")
	return err
}

func (s sealedLog) GetLog(index uint64, l *raft.Log) error {
	if err := s.LogStore.GetLog(index, l); err != nil {
		if !errors.Is(err, raft.ErrLogNotFound) {
			s.halt(err)
		}
		return err
	}
	content, err := s.keys.OpenRow(s.additionalData(l), l.Data)
	if err == nil && l.Index != index {
		err = seal.ErrCorrupt
	}
	if err != nil {
		err = fmt.Errorf("%w: entry %d cannot be decrypted at its index: %w", ErrDamaged, index, err)
		s.halt(err)
		return err
	}
	l.Data = content
	return nil
}
