// Package broker gives agents the effect of a secret, and never its value.
//
// A Broker runs near the agents, as a user of its own. It asks a node for a value, puts it into one
// request to the service that the secret is bound to, and forgets it. A front (package front) runs as the agent's
// user: programs send their requests there, and it adds the token that says which agent calls.
//
//	program ──http──> Front ──unix socket──> Broker ──mTLS──> node, which decides and records
//	                                           └──https, with the value──> api.openai.com
//
// The program has a placeholder where it would have the value. The placeholder names the secret.
package broker
