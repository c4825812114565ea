// Package client is the Go SDK of hexrd. Agents use it to read, store and watch secrets, and tools use it to manage a cluster.
//
// # A whole program
//
// This program stores a secret, and reads it back:
//
//	package main
//
//	import (
//		"context"
//		"fmt"
//		"log"
//
//		"github.com/hexrdev/hexrd/client"
//	)
//
//	func main() {
//		ctx := context.Background()
//		vault, err := client.Dial(ctx, client.Config{})
//		if err != nil {
//			log.Fatal(err)
//		}
//		defer vault.Close()
//
//		_, err = vault.Put(ctx, "db/password", []byte("pw-1234"), client.PutOptions{})
//		if err != nil {
//			log.Fatal(err)
//		}
//		secret, err := vault.Get(ctx, "db/password")
//		if err != nil {
//			log.Fatal(err)
//		}
//		fmt.Println(secret.Value, len(secret.Text())) // [redacted] 7
//	}
//
// On a laptop, start it with "hexrd run -- go run .", which also starts a local cluster. In production, set HEXR_ADDR to the
// nodes' addresses, and give the program one of the identities that [Config] lists. The repository's docs/go.md says how to
// depend on this module, and how to test a program that uses it.
//
// # Which methods an agent needs
//
// Most agents need only [Dial], [Client.Get] and [Client.Close]. These are the other methods for agents:
//
//   - To read several secrets at once: [Client.BatchGet], or [Client.Inject], which fills a struct.
//   - To read only metadata: [Client.List], [Client.Describe], [Client.Exists] and [Client.Versions].
//   - To notice changes: [Client.Watch].
//   - To write: [Client.Put], [Client.Rotate], [Client.SetRotation] and [Client.Rollback]. An operator has [Client.Copy].
//   - To remove: [Client.Delete], [Client.Undelete] and [Client.Destroy].
//   - To ask a person for a missing secret: [Client.RequestSecret] and [Client.AwaitAnswer].
//   - To get a token for a cloud: [Client.IssueToken].
//   - To check the program's own identity: [Client.WhoAmI].
//
// The remaining methods are mainly for provisioners, operators, auditors and brokers.
//
// An agent cannot read a hidden key. It sends the placeholder that "hexrd run" puts into its environment, and the broker
// adds the key.
//
// # Scopes
//
// A secret's scope is its owner: a tenant, an agent, or one role of an agent. A scope argument is empty, or the name of one
// of the agent's roles, such as "writer", or a full scope, such as "spiffe://prod.example/agent/acme/*".
// In the API's messages, the field Process holds the name of a role.
//
// Agents usually pass an empty scope. A write then goes to the agent's scope, which all its roles share. A read searches the
// scopes of the caller's role, agent and tenant. If several of them have the path, a secret that a provisioner stored wins.
// Otherwise the narrowest scope wins.
//
// # Errors and retries
//
// Any node answers any call. If a node fails, the client tries the others until the context's deadline, or for Config.Timeout
// if the context has none. Test an error with [errors.Is] and a sentinel such as [ErrNotFound] or [ErrDenied].
//
// The client retries a write under the same request ID, so the cluster applies it at most once. But a write that ends with
// [ErrUnavailable], or whose context expires or is canceled, may have been applied, or may still be. [Error] has the exact rule,
// and [Client.Put] says how to repeat such a write safely.
package client
