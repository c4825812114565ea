package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
)

// Store a secret and read it. In all examples, exampleCluster provides a node and the identity acme/crew/main. In your own
// program, leave that line out and use `hexrd run -- go run .`.
func Example() {
	exampleCluster()
	ctx := context.Background()
	c, err := client.Dial(ctx, client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	if _, err := c.Put(ctx, "api-keys/search", []byte("sk-1234"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}
	secret, err := c.Get(ctx, "api-keys/search")
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(secret.Value, "is", secret.Text())

	_, err = c.Get(ctx, "api-keys/other")
	fmt.Println("not found:", errors.Is(err, client.ErrNotFound))
	// Output:
	// [redacted] is sk-1234
	// not found: true
}

// An agent's main process can give a secret to one role. Only that role can read it.
func ExampleClient_Put_scope() {
	exampleCluster()
	ctx := context.Background()
	c, err := client.Dial(ctx, client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	put, err := c.Put(ctx, "cms/token", []byte("cms-42"), client.PutOptions{Scope: "writer"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(put.GetScope())

	_, err = c.Get(ctx, "cms/token")
	fmt.Println("denied:", errors.Is(err, client.ErrDenied))
	// Output:
	// spiffe://hexr.cloud/agent/acme/crew/writer
	// denied: true
}

// Load a program's secrets in one round trip.
func ExampleClient_Inject() {
	exampleCluster()
	ctx := context.Background()
	c, err := client.Dial(ctx, client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	if _, err := c.Put(ctx, "api-keys/search", []byte("sk-1234"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}
	var keys struct {
		Search client.Value `hexr:"api-keys/search"`
		Proxy  client.Value `hexr:"api-keys/proxy,optional"`
	}
	if err := c.Inject(ctx, &keys); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%q %q\n", keys.Search.Text(), keys.Proxy.Text())
	// Output: "sk-1234" ""
}

// Replace a password. Readers get the old one until Verify has succeeded.
func ExampleClient_Rotate() {
	exampleCluster()
	ctx := context.Background()
	c, err := client.Dial(ctx, client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	if _, err := c.Put(ctx, "db/password", []byte("first"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}
	rotated, err := c.Rotate(ctx, "db/password", client.RotateOptions{
		Generate: client.Password(32, client.Alphanumeric),
		Verify: func(_ context.Context, next client.Secret) error {
			// Set the password in the database here, and log in with it.
			fmt.Println("trying", len(next.Text()), "characters")
			return nil
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("current version:", rotated.Version)
	// Output:
	// trying 32 characters
	// current version: 2
}

// Keep a password up to date. Reading it at the watch's first event, and not before, misses no change.
func ExampleClient_Watch() {
	exampleCluster()
	ctx := context.Background()
	c, err := client.Dial(ctx, client.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	if _, err := c.Put(ctx, "smtp/password", []byte("first"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}
	passwords := make(chan client.Secret)
	watching, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		defer close(passwords)
		started := false
		err := c.Watch(watching, client.WatchOptions{Path: "smtp/password"}, func(e *hexrv1.WatchEvent) error {
			if started && e.GetType() == hexrv1.WatchEvent_BOOKMARK {
				return nil // nothing changed
			}
			started = true
			password, err := c.Get(watching, "smtp/password") // events hold no values
			if err == nil {
				passwords <- password
			}
			return err
		})
		if watching.Err() == nil {
			log.Fatal(err)
		}
	}()

	fmt.Println((<-passwords).Text())
	if _, err := c.Put(ctx, "smtp/password", []byte("second"), client.PutOptions{}); err != nil {
		log.Fatal(err)
	}
	for password := range passwords {
		fmt.Println(password.Text())
		stop()
	}
	// Output:
	// first
	// second
}
