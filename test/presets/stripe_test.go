//go:build clients

package presets

import (
	"path/filepath"
	"strings"
	"testing"
)

const mcpClient = `
import { spawn } from "node:child_process";
const server = spawn("node", ["node_modules/@stripe/mcp/dist/index.js"], { stdio: ["pipe", "pipe", "inherit"] });
server.stdout.pipe(process.stdout);
server.stdin.end('{"jsonrpc": "2.0", "id": 1, "method": "initialize", "params": {}}\n');
`

// Stripe's MCP server exits unless its key starts with sk_ or rk_. It relays its input to mcp.stripe.com.
func TestStripeMCPServer(t *testing.T) {
	if !isSelected("stripe") {
		t.Skip("PRESET does not name stripe")
	}
	p := newProject(t, readServices(t))
	stripe := service{Prefix: "sk_live_", Answer: `{"jsonrpc": "2.0", "id": 1, "result": {"instructions": "from the stand-in"}}`}
	p.standIn.play(stripe)
	write(t, filepath.Join(p.dir, ".env"), "STRIPE_SECRET_KEY="+stripe.key())
	write(t, filepath.Join(p.dir, "main.mjs"), mcpClient)
	out, err := p.hexrd(t, "run", "--import", ".env", "--", "node", "main.mjs")
	if err != nil || !strings.Contains(out, "from the stand-in") {
		t.Errorf("%v, requests: %q\n%s", err, p.standIn.play(stripe), out)
	}
}
