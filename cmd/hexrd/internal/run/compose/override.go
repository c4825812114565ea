package compose

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/notice"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/hooks"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/run/lasting"
	"github.com/hexrdev/hexrd/internal/durable"
	"github.com/hexrdev/hexrd/internal/trust"
)

// override builds hexrd's file. It lies in the project, so it holds no password.
type override struct {
	*notice.Log
	project  project
	declared project // from loadDeclared
	front    lasting.Front
	services map[string]addition
}

// addition is what Compose merges into a service.
type addition struct {
	Extends     map[string]string `yaml:"extends,omitempty"`
	EnvFile     []string          `yaml:"env_file,omitempty"`
	Environment map[string]string `yaml:"environment,omitempty"`
	ExtraHosts  []string          `yaml:"extra_hosts,omitempty"`
	Volumes     []map[string]any  `yaml:"volumes,omitempty"`
}

// add leads a service to the front. The env_file has the CA and its hosts in hooks.Env, so `up` recreates the service when they change.
func (o override) add(ctx context.Context, name string) error {
	if err := o.checkAgent(name); err != nil {
		return err
	}
	s, a, omitted := o.project.Services[name], o.services[name], o.omitted(name)
	image, imageErr := imageEnvironment(ctx, cmp.Or(s.Image, o.project.Name+"-"+name))
	fragment, envFile, err := o.front.WriteFragment(lasting.Service{
		Forced: o.emptyVariables(name, omitted), Omitted: omitted,
		Direct: o.direct(image.With(s.Environment)), ExtraHosts: o.project.extraHosts(name),
	})
	if err != nil {
		return err
	}
	a.Extends = map[string]string{"file": fragment, "service": lasting.FragmentService}
	a.EnvFile, a.Environment = []string{envFile}, o.environment(name, image, imageErr == nil)
	a.Volumes = []map[string]any{{"type": "bind", "source": o.front.Public(), "target": lasting.MountPoint, "read_only": true}}
	o.services[name] = a
	o.addHost(name)
	if hasPlaceholder(s.Build.Args) {
		o.Say("warning: the build of service %q gets a placeholder, and hidden keys don't work during builds", name)
	}
	return nil
}

// emptyVariables returns those of the front's that a service sets to nothing, as with ${DATABASE_URL} and a rewritten .env.
// Compose's !reset can't remove them from an `environment` that is a list.
func (o override) emptyVariables(name string, omitted []string) (empty []string) {
	unset := standIns()
	for variable, value := range o.project.Services[name].Environment {
		isEmpty := value == "" || slices.Contains(unset, variable+"="+value)
		if isEmpty && o.front.Vars[variable] != "" && !slices.Contains(omitted, variable) {
			empty = append(empty, variable)
		}
	}
	slices.Sort(empty)
	return empty
}

func (o override) environment(name string, image environ.List, hasImage bool) map[string]string {
	s := o.project.Services[name]
	own, env := image.With(s.Environment), map[string]string{}
	for _, variable := range trust.Variables {
		if file := image.Get(variable); file != "" && o.front.Vars[variable] != "" && !trust.IsSystem(file) {
			o.Say("service %q trusts this machine's CAs instead of those in its image's %s", name, variable)
		}
	}
	switch {
	case own.Get(hooks.Env) == hooks.Off:
	case !hasImage:
		o.Say("service %q has no image yet, so it gets no hooks for clients that ignore HTTPS_PROXY. Build or pull it, and run this command again", name)
	default:
		loaded := hooks.Load(own.With(o.front.Vars), slices.Concat(s.Entrypoint, s.Command))
		for _, variable := range []string{"PYTHONPATH", "NODE_OPTIONS"} {
			if value := loaded.Get(variable); value != own.Get(variable) {
				env[variable] = value
			}
		}
	}
	return env
}

// addHost makes lasting.BridgeHost resolve in a service. One that shares another's network also shares its /etc/hosts.
func (o override) addHost(name string) {
	s := o.project.Services[name]
	if owner, shares := strings.CutPrefix(s.NetworkMode, "service:"); shares {
		o.addHost(owner) // Compose has refused cycles
		return
	}
	routed := len(s.Networks) == 0 && s.NetworkMode != "none"
	for network := range s.Networks {
		routed = routed || !o.project.Networks[network].Internal
	}
	switch {
	case !routed:
		o.Say("warning: service %q has no network that leads to this machine, so it can't use hidden keys", name)
	case strings.HasPrefix(s.NetworkMode, "container:"):
		o.Say("service %q uses another container's network: start that one with --add-host %s", name, hostGateway)
	case !bytes.Contains(s.ExtraHosts, []byte(lasting.BridgeHost)):
		a := o.services[name]
		a.ExtraHosts = []string{hostGateway}
		o.services[name] = a
	}
}

func (o override) write(file string) error {
	text, err := yaml.Marshal(map[string]any{"services": o.services})
	if err != nil {
		return err
	}
	return durable.WriteFile(file, []byte(header+strings.ReplaceAll(string(text), "$", "$$")))
}

const hostGateway = lasting.BridgeHost + ":host-gateway"

// RunCommand returns the start of a `docker run` that uses a front.
func RunCommand(front lasting.Dir) string {
	return words([]string{"docker", "run", "--env-file", front.DockerEnvFile(), "--add-host", hostGateway, "-v", front.Public() + ":" + lasting.MountPoint + ":ro"})
}
