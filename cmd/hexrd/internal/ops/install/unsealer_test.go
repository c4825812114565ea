//go:build linux

package install

import (
	"os"
	"testing"
)

func TestNodeWithAKeyFileGetsAWarning(t *testing.T) {
	t.Parallel()
	const config, dropIn, tpm = nodeDir + "/" + configFile, unitDir + "/hexrd.service.d/own.conf", "unseal: 'tpm:'"
	for name, c := range map[string]struct {
		setting   string            // in the directory's config file
		installed map[string]string // on the machine
		want      bool
	}{
		"the default":              {want: true},
		"a TPM":                    {setting: tpm},
		"a list":                   {setting: "unseal: ['tpm:', 'gcpkms:k']"},
		"a file in a list":         {setting: "unseal: ['tpm:', 'file:/k']", want: true},
		"a file after a comma":     {setting: "unseal: tpm:,file:/k", want: true},
		"an installed config wins": {setting: tpm, installed: map[string]string{config: ""}, want: true},
		"a setting that came late": {installed: map[string]string{config: tpm, nodeDir + "/wrapper.key": ""}, want: true},
		"a variable":               {installed: map[string]string{dropIn: "Environment=HEXRD_UNSEAL=tpm:"}},
	} {
		ca, root := machine(t)
		must(t, os.Remove(root+config))
		writeBelow(t, ca, "/node1/"+configFile, "cert: /etc/hexrd/cert.pem\n"+c.setting)
		for file, text := range c.installed {
			writeBelow(t, root, file, text)
		}
		if got := warned(t, Config{Dir: ca + "/node1", root: root}, "(key file)") != nil; got != c.want {
			t.Errorf("%s: warned is %t", name, got)
		}
	}
}
