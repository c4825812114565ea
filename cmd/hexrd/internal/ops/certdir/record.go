package certdir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/yamlfile"
	"github.com/hexrdev/hexrd/fsm"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/textfile"
)

// Record says where `hexrd install --ssh` installed a directory. It holds no credentials.
type Record struct {
	Host string `yaml:"host"` // as ssh takes it

	// Only services have these.
	Name       string   `yaml:"name,omitempty"`
	Addrs      []string `yaml:"addr,omitempty,flow"`
	Command    []string `yaml:"command,omitempty,flow"`
	ProxyLogin bool     `yaml:"proxy_login,omitempty"` // Command lacks its --upstream-proxy, which had a login
}

// Record returns the record in the certificate's directory, or the zero value if there is none.
func (c Certificate) Record() (r Record, _ error) {
	file := filepath.Join(c.Dir, RecordFile)
	text, err := textfile.ReadRegular(file)
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return r, err
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err = yamlfile.Check(text); err == nil {
		err = decoder.Decode(&r)
	}
	if err != nil {
		return Record{}, fmt.Errorf("%s: %w: correct the file, or delete it and install the directory again", file, err)
	}
	return r, nil
}

// SetRecord replaces the record durably.
func (c Certificate) SetRecord(r Record) error {
	text, err := yaml.Marshal(r)
	if err != nil {
		return err
	}
	return durable.WriteFile(filepath.Join(c.Dir, RecordFile), text)
}

// TrackOperators remembers the operators' directories in dir, and returns the names of those that have left since an earlier call.
// An operator that was moved offline would otherwise expire unnoticed.
func TrackOperators(ctx context.Context, dir string) (absent []string, _ error) {
	present := holding(dir, CertFile)
	known, err := durable.UpdateJSON(ctx, filepath.Join(dir, OperatorsFile), func(known *[]string) error {
		for _, name := range present {
			if c, err := read(filepath.Join(dir, name)); err == nil && c.caller.Class == fsm.ClassOperator && !slices.Contains(*known, name) {
				*known = append(*known, name)
			}
		}
		return nil
	})
	return slices.DeleteFunc(known, func(name string) bool { return slices.Contains(present, name) }), err
}
