package compose

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"time"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/environ"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/exit"
)

const dockerTimeout = time.Minute

// docker returns the output of the user's docker command.
func docker(ctx context.Context, args ...string) ([]byte, error) {
	return dockerWith(ctx, nil, args)
}

// dockerWith is docker with defaults for the shell's variables.
func dockerWith(ctx context.Context, defaults, args []string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, dockerTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "docker", args...)
	cmd.Env, cmd.WaitDelay = slices.Concat(defaults, os.Environ()), time.Second
	out, err := cmd.Output()
	if failed, ok := errors.AsType[*exec.ExitError](err); ok && args[0] != "compose" { // whose errors quote lines of .env
		err = fmt.Errorf("%w: %s", err, hexrv1.Printable(strings.TrimSpace(string(failed.Stderr))))
	}
	if err != nil {
		return nil, fmt.Errorf("`docker %s` failed: %w", words(args), err)
	}
	return bytes.TrimSpace(out), nil
}

// Bridge returns the IP address of this machine that containers reach as host-gateway. It refuses engines that have none.
func Bridge(ctx context.Context) (string, error) {
	unsupported := func(engine string) (string, error) {
		return "", exit.Usagef("%s is not supported, because its containers can't reach this machine's dev cluster: use a local Docker engine that runs as root, or Docker Desktop", engine)
	}
	endpoint, _ := docker(ctx, "context", "inspect", "--format", "{{.Endpoints.docker.Host}}") // Podman has none
	if bytes.HasPrefix(endpoint, []byte("tcp:")) || bytes.HasPrefix(endpoint, []byte("ssh:")) {
		return unsupported("a remote engine")
	}
	version, err := docker(ctx, "version")
	if err != nil {
		return "", err
	}
	if bytes.Contains(version, []byte("Podman")) {
		return unsupported("Podman")
	}
	switch info, err := docker(ctx, "info", "--format", "{{.OperatingSystem}} {{.SecurityOptions}}"); {
	case err != nil:
		return "", err
	case bytes.Contains(info, []byte("name=rootless")):
		return unsupported("rootless Docker")
	case runtime.GOOS != "linux", bytes.Contains(info, []byte("Docker Desktop")): // its virtual machine forwards to loopback
		return "127.0.0.1", nil
	}
	name, err := docker(ctx, "network", "inspect", "bridge", "--format", `{{index .Options "com.docker.network.bridge.name"}}`)
	if err != nil {
		return "", err
	}
	if device, err := net.InterfaceByName(string(name)); err == nil {
		addresses, _ := device.Addrs()
		for _, address := range addresses {
			if block, ok := address.(*net.IPNet); ok && block.IP.To4() != nil {
				return block.IP.String(), nil
			}
		}
	}
	return unsupported("an engine whose bridge is outside this machine or container")
}

// project is the part of `docker compose config` that matters here.
type project struct {
	Name     string
	Services map[string]service
	Networks map[string]struct{ Internal bool }
}

type service struct {
	Image, Hostname            string
	ContainerName              string            `json:"container_name"`
	NetworkMode                string            `json:"network_mode"`
	ExtraHosts                 json.RawMessage   `json:"extra_hosts"` // a list or a map, depending on Compose's version
	Environment                map[string]string // includes env_file
	EnvFile                    []envFile         `json:"env_file"` // only from loadDeclared
	Ports                      []struct{ Target int }
	Expose                     []string
	Healthcheck                struct{ Test []string }
	Links, Entrypoint, Command []string
	Networks                   map[string]struct{ Aliases []string }
	Build                      struct{ Args map[string]string }
}

type envFile struct{ Path string }

// UnmarshalJSON also accepts the bare path that some versions of Compose print.
func (f *envFile) UnmarshalJSON(text []byte) error {
	if json.Unmarshal(text, &f.Path) == nil {
		return nil
	}
	return json.Unmarshal(text, (*struct{ Path string })(f))
}

// load returns the services of all profiles.
func load(ctx context.Context, flags []string, defaults ...string) (project, error) {
	return config(ctx, flags, defaults)
}

// loadDeclared keeps the services' env files apart from their `environment`. It returns no services if Compose is too old for that.
func loadDeclared(ctx context.Context, flags []string) project {
	p, _ := config(ctx, flags, standIns(), "--no-env-resolution")
	return p
}

func config(ctx context.Context, flags, defaults []string, options ...string) (p project, _ error) {
	out, err := dockerWith(ctx, defaults, slices.Concat([]string{"compose"}, flags, []string{"--profile", "*", "config", "--format", "json"}, options))
	if err != nil {
		return p, fmt.Errorf("%w. Run it to see why", err)
	}
	if json.Unmarshal(bytes.ReplaceAll(out, []byte("$$"), []byte("$")), &p) != nil {
		return p, errors.New("`docker compose config` did not print the expected JSON: upgrade Compose")
	}
	return p, nil
}

// imageEnvironment fails if the image was not built or pulled yet.
func imageEnvironment(ctx context.Context, image string) (env environ.List, _ error) {
	out, err := docker(ctx, "image", "inspect", "--format", "{{json .Config.Env}}", "--", image)
	if err == nil {
		err = json.Unmarshal(out, &env)
	}
	return env, err
}
