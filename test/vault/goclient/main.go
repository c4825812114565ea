// Command goclient logs in with Vault's Go library, uses each KV call, and prints what it saw. It is a module of its own, so hexrd
// does not depend on that library.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"

	vault "github.com/hashicorp/vault/api"
)

func main() {
	ctx := context.Background()
	client := must(vault.NewClient(nil))
	client.SetToken(must(client.Logical().Write("auth/cert/login", nil)).Auth.ClientToken)
	fmt.Println("policies", must(must(client.Auth().Token().LookupSelf()).TokenPolicies()))
	fmt.Println("sealed", must(client.Sys().Health()).Sealed)

	kv := client.KVv2("secret")
	must(kv.Put(ctx, "go/k", map[string]any{"a": 1}, vault.WithCheckAndSet(0)))
	must(kv.Patch(ctx, "go/k", map[string]any{"b": 2}))
	fmt.Println("patched", must(kv.Get(ctx, "go/k")).Data)
	must(kv.Rollback(ctx, "go/k", 1))
	check(kv.Delete(ctx, "go/k"))
	check(kv.Undelete(ctx, "go/k", []int{3}))
	fmt.Println("rolled back", must(kv.Get(ctx, "go/k")).Data)
	check(kv.Destroy(ctx, "go/k", []int{2}))
	fmt.Println("destroyed", must(kv.GetMetadata(ctx, "go/k")).Versions["2"].Destroyed)
	fmt.Println("keys", must(client.Logical().List("secret/metadata/go")).Data["keys"])
	check(kv.DeleteMetadata(ctx, "go/k"))
	_, err := kv.Get(ctx, "go/k")
	fmt.Println("missing", errors.Is(err, vault.ErrSecretNotFound))
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}
