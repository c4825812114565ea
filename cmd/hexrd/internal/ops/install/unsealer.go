package install

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"strings"

	"github.com/hexrdev/hexrd/internal/unsealkind"
)

const (
	defaultDataDir = "/var/lib/hexrd"
	nodeKeyFile    = "node-key" // in the data directory
)

// checkUnsealer refuses a new node that names no unsealer, before its unit fails to start. A node that has a key knows its unsealers.
func (p *plan) checkUnsealer() error {
	unit := settings{}.read(p.unitText("hexrd.service"))
	setting := func(flag string) string { // as `hexrd start` finds it, short of the config file
		value, _ := p.variable(unit, "HEXRD_"+strings.ToUpper(strings.ReplaceAll(flag, "-", "_")))
		return cmp.Or(flagValue(unit["ExecStart"], "--"+flag), value)
	}
	file := cmp.Or(setting("config"), path.Join(nodeDir, configFile))
	config, err := parseNodeConfig([]byte(p.textOf(file)))
	_, noKey := os.Stat(p.at(path.Join(cmp.Or(setting("data-dir"), config.DataDir, defaultDataDir), nodeKeyFile)))
	isNew := errors.Is(noKey, fs.ErrNotExist)                                                   // a dry run without root can't tell
	if p.Renewal || !isNew || setting("unseal") != "" || len(config.Unseal) > 0 || err != nil { // the node reports a broken file
		return nil
	}
	if _, isCopied := p.written[file]; isCopied {
		file = path.Join(p.Dir, configFile)
	}
	return unsealkind.NotChosen(`"unseal" in ` + file)
}
