//go:build clients

package clients

import (
	"strings"
	"testing"
)

const realtimeCall = `
const client = new Realtime({ model: "m" });
client.on("session.created", (event) => { console.log(event.session.id); client.close(); });
client.on("error", () => console.log("failed"));`

const deepgramCall = `
import { createClient, LiveTranscriptionEvents } from "@deepgram/sdk";
const live = createClient(process.env.DEEPGRAM_API_KEY).listen.live({ model: "m" });
live.on(LiveTranscriptionEvents.Transcript, (event) => {
  console.log(live.conn.protocol, event.channel.alternatives[0].transcript);
  live.disconnect();
});`

func (p *project) testWebSockets(t *testing.T) {
	t.Run("Deepgram", func(t *testing.T) {
		write(t, p.dir+"/deepgram.js", deepgramCall)
		p.prints(t, "hexrd run --proxy=only --others deny -- node deepgram.js", "token hello")
	})
	for _, kind := range []string{"WebSocket", "WS"} { // only the first sends its key in a subprotocol
		t.Run("OpenAIRealtime"+kind, func(t *testing.T) {
			write(t, p.dir+"/realtime.js", "import { OpenAIRealtime"+kind+` as Realtime } from "openai/realtime/`+strings.ToLower(kind)+`";`+realtimeCall)
			p.prints(t, "hexrd run --proxy=only --others deny -- node realtime.js", "hello")
			p.prints(t, "hexrd run --proxy -- node realtime.js", "hello")
			p.prints(t, "hexrd run -- node realtime.js", "failed") // they use TLS even with an http base URL, so the import names them
		})
	}
}
