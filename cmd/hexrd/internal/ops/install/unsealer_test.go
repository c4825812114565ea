//go:build linux

package install

import (
	"os"
	"strings"
	"testing"
)

func TestANewNodeNeedsAnUnsealer(t *testing.T) {
	t.Parallel()
	const (
		config, dropIn = nodeDir + "/" + configFile, unitDir + "/hexrd.service.d/own.conf"
		tpm, inSource  = "unseal: 'tpm:'\n", "/node1/" + configFile + " to one of"
		start          = "ExecStart=\nExecStart=hexrd start "
	)
	type files = map[string]string
	for name, c := range map[string]struct {
		setting   string // in the directory's config file
		installed files  // on the machine
		renewal   bool
		refusal   string
	}{
		"no choice":                {refusal: inSource},
		"an empty list":            {setting: "unseal: []", refusal: inSource},
		"only 0.10.0's variable":   {installed: files{dropIn: "Environment=HEXRD_WRAPPER_KEY=/k"}, refusal: inSource},
		"an installed config wins": {setting: tpm, installed: files{config: ""}, refusal: " in " + config},
		"a lost data directory":    {installed: files{config: "", nodeDir + "/wrapper.key": ""}, refusal: " in " + config},
		"the line twice":           {setting: tpm + tpm, refusal: `"unseal" already defined`},

		"a TPM":                  {setting: tpm},
		"a key file":             {setting: "unseal: [file:/k]"},
		"a variable":             {installed: files{dropIn: "Environment=HEXRD_UNSEAL=tpm:"}},
		"a flag":                 {installed: files{dropIn: start + "--unseal tpm:"}},
		"another config file":    {installed: files{dropIn: start + "--config /own.yaml", "/own.yaml": tpm}},
		"an existing node":       {installed: files{config: "", "/var/lib/hexrd/node-key": ""}},
		"one with its data_dir":  {installed: files{config: "data_dir: /data", "/data/node-key": ""}},
		"one with its variable":  {installed: files{dropIn: "Environment=HEXRD_DATA_DIR=/data", "/data/node-key": ""}},
		"a renewal without data": {installed: files{config: ""}, renewal: true},
	} {
		ca, root := machine(t)
		must(t, os.Remove(root+config))
		writeBelow(t, ca, "/node1/"+configFile, "cert: /etc/hexrd/cert.pem\n"+c.setting)
		for file, text := range c.installed {
			writeBelow(t, root, file, text)
		}
		_, err := Plan(Config{Dir: ca + "/node1", Renewal: c.renewal, root: root})
		if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: got %v, want %q", name, err, c.refusal)
		}
	}
}
