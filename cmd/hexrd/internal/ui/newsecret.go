package ui

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
	"github.com/hexrdev/hexrd/client"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/calls"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/importer"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/targets"
	"github.com/hexrdev/hexrd/cmd/hexrd/internal/ingest/visibility"
	"github.com/hexrdev/hexrd/internal/presets"
)

var errExists = fieldError{"path", "Path", errors.New("a secret with this path already exists in that scope. To replace its value, open it and rotate it")}

func fromSecrets(f form) string { return "secrets?" + url.Values{"agent": {f.Get("listed")}}.Encode() }

// newSecret handles the form "New secret".
func (s *Server) newSecret(ctx context.Context, f form) (page, done string, err error) {
	v := s.current().onSecrets()
	agent := cmp.Or(v.id().Agent, f.text("agent"))
	path, badPath := pathOf(f)
	rotation, badRotation := durationOf(f, "rotation", "Rotation interval")
	if err := cmp.Or(badPath, checkName("agent", "Agent", agent), badRotation); err != nil {
		return "", "", err
	}
	stored, err := s.create(ctx, path, f, client.PutOptions{Scope: v.scope(v.id().Tenant, agent), Rotation: &rotation})
	if e, ok := errors.AsType[*client.Error](err); ok && e.Reason == "VERSION_CONFLICT" {
		err = errExists
	}
	return secretPage(path, stored.GetScope()), "Stored. " + usedBy(&hexrv1.SecretInfo{Binding: stored.GetBinding()}) + ".", err
}

// create stores a new secret with the form's value, and with the defaults of `hexrd put`. It never overwrites a secret.
func (s *Server) create(ctx context.Context, path string, f form, o client.PutOptions) (*hexrv1.PutResponse, error) {
	if err := s.lineFor(&hexrv1.SecretInfo{Path: path, Scope: o.Scope}).refusal(path); err != nil {
		return nil, fieldError{"path", "Path", err}
	}
	v := s.current().onSecrets()
	variable := visibility.Variable{Name: path, Value: strings.TrimSpace(f.Get("value"))}
	inherited := calls.InheritedBinding(ctx, v.client, path, o.Scope)
	if o.Binding = chosenBinding(f); o.Binding == nil && inherited == nil {
		var err error
		if o.Binding, err = s.defaultBinding(ctx, variable, o.Scope); err != nil {
			return nil, err
		}
		if o.Binding != nil && v.class() == "agent" { // as `hexrd put` does, since only a provisioner can hide a key
			v = s.home.onSecrets()
		}
	}
	value, err := valueOf(f, cmp.Or(o.Binding, inherited))
	if err != nil {
		return nil, err
	}
	if s.cfg.Dev != nil && o.Binding == nil && visibility.Judge(variable).Kind == visibility.Plain {
		o.Metadata = visibility.SettingLabels()
	}
	o.Expected = new(uint64(0))
	stored, err := v.put(ctx, path, value, o)
	return stored, blame(err)
}

func (v *viewer) put(ctx context.Context, path string, value []byte, o client.PutOptions) (*hexrv1.PutResponse, error) {
	stored, err := targets.Put(ctx, v.client, path, value, o)
	if err != nil {
		return nil, err
	}
	return stored, v.recorder.Put(ctx, stored, value)
}

// chosenBinding returns nil if the person left the choice to hexrd.
func chosenBinding(f form) *hexrv1.Binding {
	if preset, ok := presets.FindPublic(f.Get("broker")); ok {
		return preset.Binding()
	}
	if f.Get("broker") == "none" {
		return &hexrv1.Binding{}
	}
	return nil
}

// defaultBinding hides a known service's key in the console's project. Elsewhere a provisioner must choose for such a key, because the
// cluster may have no broker. Any other value gets no binding.
func (s *Server) defaultBinding(ctx context.Context, v visibility.Variable, scope string) (*hexrv1.Binding, error) {
	if agent := readers(scope); s.isProjects(agent) && visibility.Judge(v).Preset.Name != "" {
		service, err := s.defaultPreset(ctx, agent, &v)
		if err != nil {
			return nil, err
		}
		if service.Name != "" {
			return targets.ForValue(v.Value, service.Binding(), nil)
		}
	}
	if service := visibility.KnownService(v); service.Name != "" && s.current().onSecrets().class() == "provisioner" {
		return nil, fieldError{"broker", "Who uses the value", fmt.Errorf("this looks like a key for %s, and every agent in the scope could read it. "+
			"Choose a broker to hide it, or let agents read it. For a server that the list lacks, use `hexrd put --broker custom`", service.Name)}
	}
	return nil, nil
}

func (s *Server) defaultPreset(ctx context.Context, agent string, v *visibility.Variable) (presets.Service, error) {
	files, err := s.cfg.Files(agent)
	if err != nil { // the file may name another server for the key
		return presets.Service{}, err
	}
	c, err := s.cfg.Dev.Client(ctx, agent)
	if err != nil {
		return presets.Service{}, err
	}
	defer func() { _ = c.Close() }()
	return importer.DefaultPreset(ctx, c, s.cfg.Recorder.DevDir, "", files, v)
}
