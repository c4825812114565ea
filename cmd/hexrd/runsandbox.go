package main

import (
	"context"

	"github.com/spf13/pflag"

	"github.com/hexrdev/hexrd/broker"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/auth/caller"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/program"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sandbox"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/sourcecode"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/upstream"
	"github.com/hexrdev/hexrd/internal/dev"
)

func addSandboxFlags(f *pflag.FlagSet, on *bool, s *dev.Sandbox) {
	f.BoolVar(on, "sandbox", false, "confine the program to its project and its keys' hosts (default: as the project was imported)")
	f.StringArrayVar(&s.Read, "read", nil, "let the sandbox read this path; can be repeated")
	f.StringArrayVar(&s.Write, "write", nil, "let the sandbox write this path, such as .git; can be repeated")
	f.StringSliceVar(&s.Reach, "reach", nil, "let the sandbox reach HOST[:PORT] or localhost:PORT; comma-separated or repeated")
	f.IntSliceVar(&s.Publish, "publish", nil, "serve this port of the sandbox on loopback; comma-separated or repeated")
}

// sandboxTunnels returns program.Config.Tunnels for a sandbox.
func sandboxTunnels(plan *sandbox.Plan) func([]string) (*broker.Tunnels, error) {
	return func(bound []string) (*broker.Tunnels, error) {
		route, err := upstream.FromShell()
		if err != nil {
			return nil, exit.WrongUsage(err)
		}
		return broker.NewSandboxTunnels(bound, plan.Reach, route, plan.RefusalRecorder())
	}
}

// sourceAdvice returns warnings about calls in the program's source that would miss the broker.
func sourceAdvice(ctx context.Context, wanted program.Config, access *program.Access) []string {
	if wanted.Sandbox != nil {
		return append(sourcecode.SandboxedBypasses(wanted.Command, access.Brokered()), sourcecode.MCPServers(wanted.Command, access.Variables(), false)...)
	}
	return append(sourcecode.Bypasses(ctx, wanted.Command, access.Brokered(), wanted.Proxy), sourcecode.MCPServers(wanted.Command, access.Variables(), len(wanted.Only) == 0)...)
}

// connectSandbox completes wanted.Sandbox, unless the program could read a hidden key there.
func connectSandbox(ctx context.Context, who caller.Caller, wanted program.Config, access *program.Access) (err error) {
	files, hidden := wanted.Sandbox.DotenvFiles(), access.Hidden()
	if len(files) > 0 { // one may be a subproject's
		others, err := caller.HiddenKeysOfProjects(ctx, who.DevDir)
		if err != nil {
			return err
		}
		hidden = append(others, hidden...)
	}
	for _, file := range files {
		if keys := importer.KeysLeftIn(file, who.DevDir, hidden); len(keys) > 0 {
			return exit.Usagef("the program could read the hidden %s in %q: move that file out of the sandbox, or remove those lines", notice.ShortList(keys), file)
		}
	}
	endpoints := access.Endpoints()
	if len(wanted.Only) == 0 {
		if endpoints.Cluster, err = who.ClientConfig(); err != nil {
			return err
		}
		endpoints.Cluster.BundleFile = dev.Layout{Dir: who.DevDir}.Bundle()
	}
	return wanted.Sandbox.Connect(ctx, endpoints)
}
