package main

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"runtime"

	"github.com/spf13/cobra"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/consent"
)

// pageOpener returns a function that prints the URL of a provider's page, and opens it in the user's browser.
func pageOpener(cmd *cobra.Command, purpose string, onlyPrint bool) func(url string) {
	return func(url string) {
		cmd.PrintErrf("\n%s at:\n\n  %s\n\nIf the browser can't return to hexrd afterwards, paste the URL from its address bar here.\n", purpose, hexrv1.Printable(url))
		if onlyPrint {
			return
		}
		opener := "xdg-open"
		if runtime.GOOS == "darwin" {
			opener = "open"
		}
		browser := exec.CommandContext(context.Background(), cmp.Or(os.Getenv("BROWSER"), opener), url) // it outlives the command
		if browser.Start() == nil {
			_ = browser.Process.Release()
		}
	}
}

// acceptPasted lets the user paste the redirect's URL on standard input, and says why hexrd waits for another one.
func acceptPasted(ctx context.Context, cmd *cobra.Command, redirect *consent.Redirect) {
	redirect.Pasted = linesOf(ctx, cmd.InOrStdin())
	redirect.Rejected = func() {
		cmd.PrintErrln("hexrd: that is not this consent's redirect: paste the whole URL, with its code and state")
	}
	redirect.Retrying = func() {
		cmd.PrintErrln("hexrd: the provider refused a scope, so trying again without offline_access. The tokens may then expire with your session at the provider")
	}
}
