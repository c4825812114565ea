package hexrv1

import "time"

// RetryFor is how long a client may send a change again under the same request_id. The cluster remembers the id for longer
// than any of those tries can be on its way, and applies the change once. A later try may apply it a second time.
const RetryFor = 5 * time.Minute
