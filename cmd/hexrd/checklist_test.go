package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/hexrdev/hexrd/internal/testcluster"
)

const manualKMSKey = "awskms:arn:aws:kms:eu-central-1:111122223333:key/KEY-ID"

// onCall is an operator who follows docs/incidents.md. Each node is a process that runs in its folder of the CA's directory.
type onCall struct {
	laptop
	stop        map[string]func() // by node
	roleRevoked atomic.Bool       // the KMS refuses all nodes
}

func startOnCall(t *testing.T, nodes ...string) *onCall {
	t.Parallel()
	o, c := &onCall{stop: map[string]func(){}}, testcluster.New(t)
	kms := httptest.NewServer(http.HandlerFunc(o.serveKMS))
	t.Cleanup(kms.Close)
	var members []string
	for _, node := range nodes {
		members = append(members, node+"="+c.Add(node).Bind)
	}
	o.laptop = newLaptop(t, c, "TMPDIR="+t.TempDir(),
		"AWS_ENDPOINT_URL="+kms.URL, "AWS_EC2_METADATA_DISABLED=true", "AWS_ACCESS_KEY_ID=node", "AWS_SECRET_ACCESS_KEY=unchecked")
	o.run("rm ca.pem; hexrd cert init prod.example --operator admin --unseal " + manualKMSKey + " --nodes " + strings.Join(members, ","))
	for _, node := range nodes {
		o.run("ssh root@" + node + " systemctl start hexrd")
	}
	o.until("hexrd init --from .")
	o.run("hexrd context add prod --from .")
	o.env = append(o.env, "HEXR_CONTEXT=prod")
	o.until("hexrd status")
	o.follow(checklist(t, "Before you change a secret"))
	return o
}

// serveKMS stands in for AWS KMS. Its ciphertext is the plaintext.
func (o *onCall) serveKMS(w http.ResponseWriter, r *http.Request) {
	var req map[string]any
	if err := json.NewDecoder(r.Body).Decode(&req); err != nil || o.roleRevoked.Load() {
		http.Error(w, `{"__type": "AccessDeniedException"}`, http.StatusBadRequest)
		return
	}
	req["Plaintext"], req["CiphertextBlob"] = req["CiphertextBlob"], req["Plaintext"]
	_ = json.NewEncoder(w).Encode(req)
}

// holder returns a shell that has only a new certificate for an identity.
func (o *onCall) holder(id, dir string) laptop {
	o.run("hexrd cert issue " + id + " --name " + dir)
	return o.holderOf(dir)
}

func (o *onCall) holderOf(dir string) laptop {
	l := o.laptop
	l.env = append(l.env[:len(l.env):len(l.env)], "HEXR_CONTEXT=", "HEXR_ADDR="+o.run("printf $ADDR"),
		"HEXR_CA_FILE=ca.pem", "HEXR_CERT_FILE="+dir+"/cert.pem", "HEXR_KEY_FILE="+dir+"/key.pem")
	return l
}

var onNode = regexp.MustCompile(`ssh root@(\w+) (.*)`)

// inPlace turns a command for the manual's machines into one for the CA's directory.
func inPlace(line string) string {
	if m := onNode.FindStringSubmatch(line); m != nil {
		node := m[1]
		line = strings.NewReplacer("ssh root@"+node, "eval", "/etc/hexrd", node, "/var/lib/hexrd", node+"/data").Replace(line)
		if strings.HasPrefix(m[2], "hexrd ") {
			line += " --config " + node + "/hexrd.yaml"
		}
	}
	return strings.ReplaceAll(line, "/media/offline/", "")
}

// run returns what a command prints, and ends the test if it fails.
func (o *onCall) run(line string) string {
	o.t.Helper()
	switch m := onNode.FindStringSubmatch(line); {
	case m != nil && m[2] == "systemctl start hexrd":
		o.stop[m[1]] = o.background("hexrd start --config " + m[1] + "/hexrd.yaml")
		return ""
	case m != nil && m[2] == "systemctl stop hexrd":
		o.stop[m[1]]()
		return ""
	}
	out, err := o.command(inPlace(line)).CombinedOutput()
	if err != nil {
		o.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

// checklist returns the text under a heading of the page, or only some of its numbered steps.
func checklist(t *testing.T, heading string, steps ...int) string {
	page, err := os.ReadFile("../../docs/incidents.md")
	_, text, found := strings.Cut(string(page), "# "+heading+"\n")
	if !found {
		t.Fatalf("no heading %q: %v", heading, err)
	}
	if text, _, _ = strings.Cut(text, "\n##"); len(steps) == 0 {
		return text
	}
	var chosen strings.Builder
	for _, n := range steps {
		chosen.WriteString(regexp.MustCompile(`\n\d\. `).Split(text, -1)[n])
	}
	return chosen.String()
}

// typed matches a command of a console block, and the output that the page shows for it.
var typed = regexp.MustCompile("(?m)^ *\\$ (.+)\n((?: *[^ $`\n].*\n)*)")

// follow types the commands in a text, and returns what they print. That must include the lines that the text shows.
func (o *onCall) follow(text string) (screen string) {
	o.t.Helper()
	steps := typed.FindAllStringSubmatch(text, -1)
	if len(steps) == 0 {
		o.t.Fatalf("no commands in %s", text)
	}
	for _, step := range steps {
		command, shown := step[1], step[2]
		if command == "hexrd status" {
			o.until(command + " | grep '" + strings.TrimSpace(shown) + "'")
			continue
		}
		out := o.run(command)
		o.t.Logf("$ %s\n%s", command, out)
		for line := range strings.Lines(shown) {
			if !shownAs(line).MatchString(out) {
				o.t.Errorf("%s did not print %s", command, line)
			}
		}
		screen += out
	}
	return screen
}

// shownAs matches a line of the manual with any alignment and any numbers. Three dots stand for any text.
func shownAs(line string) *regexp.Regexp {
	pattern := regexp.QuoteMeta(strings.Join(strings.Fields(line), " "))
	pattern = strings.NewReplacer(`\.\.\.`, ".*", " ", " *").Replace(pattern)
	return regexp.MustCompile(regexp.MustCompile(`\d+`).ReplaceAllString(pattern, `\d+`))
}
