package front

import (
	"net/http"

	"github.com/hexrdev/hexrd/broker/wire"
)

// rejectedCA tells the user what to do about the client of a CONNECT that does not trust the tunnels' CA.
func rejectedCA(connect *http.Request) string {
	variable := "SSL_CERT_FILE"
	if wire.IsGit(connect) { // which ignores that one
		variable = "GIT_SSL_CAINFO"
	}
	return "the client rejected hexrd's certificate: have it trust the CA file in the program's $" + variable +
		" (a child process needs that variable, and access to the file). If it takes a base URL from the environment, run it with " +
		"--proxy=false. Otherwise " + wire.MakeReadable
}
