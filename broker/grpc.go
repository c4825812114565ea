package broker

import (
	"net/http"
	"strings"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/hexrdev/hexrd/broker/wire"
	"github.com/hexrdev/hexrd/client"
)

var errCompressedCall = &client.Error{Code: codes.PermissionDenied, Reason: "COMPRESSED",
	Message: "the call was sent, but its response is withheld: the service compressed it, so the broker cannot mask the key in it. Turn off the gRPC client's compression, or " + wire.MakeReadable}

// keepalives are the intervals at which gRPC clients ping, by the product in their User-Agent. Their pings end at the front, so the
// broker sends its own. A service that works with such a client tolerates them, and its gateway may need them.
var keepalives = map[string]time.Duration{"XaiSdk": 30 * time.Second}

func keepaliveOf(r *http.Request) time.Duration {
	product, _, _ := strings.Cut(r.UserAgent(), "/")
	return keepalives[product]
}
