package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"github.com/hexrdev/hexrd/internal/dev"
)

const (
	vaultStartLimit = 3 * time.Minute

	vaultConfig = `api_addr = "https://%[1]s"
cluster_addr = "https://%[2]s"
disable_mlock = true
listener "tcp" {
  address = %[1]q
  cluster_address = %[2]q
  tls_cert_file = %[3]q
  tls_key_file = %[4]q
}
storage "raft" {
  path = %[5]q
  performance_multiplier = 1
}
`
	vaultPolicy = `path "secret/data/*" { capabilities = ["create", "read", "update"] }`
)

// vaultCluster is three Vault servers on Raft storage, with a file audit device and a KV 2 mount.
type vaultCluster struct {
	program, dir string
	identity     dev.Files // of every server
	ca           []byte    // PEM

	version   string
	processes []*dev.Process
}

// start returns a client of the leader, whose token has one policy. Call close even if it fails.
func (v *vaultCluster) start(ctx context.Context) (_ kvClient, err error) {
	ctx, cancel := context.WithTimeout(ctx, vaultStartLimit)
	defer cancel()
	ports, nodes := dev.NewPorts(), make([]kvClient, servers)
	for i := range nodes {
		if nodes[i], err = v.startServer(ctx, ports); err != nil {
			return kvClient{}, err
		}
	}
	leader, err := v.initialize(ctx, nodes[0], nodes[1:])
	if err != nil {
		return kvClient{}, err
	}
	if err := errors.Join(
		leader.call(ctx, http.MethodPost, "sys/audit/file", object{"type": "file", "options": object{"file_path": filepath.Join(v.dir, "vault-audit.log")}}, nil),
		leader.call(ctx, http.MethodPost, "sys/mounts/secret", object{"type": "kv-v2"}, nil),
		leader.call(ctx, http.MethodPost, "sys/policies/acl/bench", object{"policy": vaultPolicy}, nil),
	); err != nil {
		return kvClient{}, err
	}
	// Vault checks a batch token without a parent by decrypting it, and looks nothing up in its token store.
	leader.token, err = leader.newToken(ctx, "auth/token/create-orphan", object{"type": "batch", "policies": []string{"bench"}, "no_default_policy": true})
	if err != nil {
		return kvClient{}, err
	}
	return leader, v.await(ctx, func() error { return leader.put(ctx, 0) }) // a new mount refuses writes at first
}

func (v *vaultCluster) startServer(ctx context.Context, ports *dev.Ports) (kvClient, error) {
	addr, addrErr := ports.Free(ctx)
	clusterAddr, clusterErr := ports.Free(ctx)
	home, homeErr := os.MkdirTemp(v.dir, "vault-")
	if err := errors.Join(addrErr, clusterErr, homeErr); err != nil {
		return kvClient{}, err
	}
	config := home + ".hcl"
	if err := os.WriteFile(config, fmt.Appendf(nil, vaultConfig, addr, clusterAddr, v.identity.Cert, v.identity.Key, home), 0o600); err != nil {
		return kvClient{}, err
	}
	// Vault gets none of the user's settings, and its libraries must not call or start anything.
	p, err := dev.StartProcess(dev.Command{Program: "env", LogFile: v.logFile(), Args: []string{
		"-i", "HOME=" + home, "CHECKPOINT_DISABLE=true", "AWS_EC2_METADATA_DISABLED=true", "SNOWFLAKE_DISABLE_PLATFORM_DETECTION=true",
		"DBUS_SESSION_BUS_ADDRESS=disabled:", v.program, "server", "-config", config,
	}})
	if err != nil {
		return kvClient{}, err
	}
	v.processes = append(v.processes, p)
	node := kvClient{transport: keptConnections(v.ca), addr: addr}
	var status struct{ Version string }
	err = v.await(ctx, func() error { return node.call(ctx, http.MethodGet, "sys/seal-status", nil, &status) })
	v.version = status.Version
	return node, err
}

// initialize forms the cluster, and returns the leader's client with the root token.
func (v *vaultCluster) initialize(ctx context.Context, leader kvClient, followers []kvClient) (kvClient, error) {
	var created struct {
		Keys [1]string
		Root string `json:"root_token"`
	}
	if err := leader.call(ctx, http.MethodPost, "sys/init", object{"secret_shares": 1, "secret_threshold": 1}, &created); err != nil {
		return kvClient{}, err
	}
	leader.token = created.Root
	unseal := object{"key": created.Keys[0]}
	if err := leader.call(ctx, http.MethodPost, "sys/unseal", unseal, nil); err != nil {
		return kvClient{}, err
	}
	if err := v.awaitVoters(ctx, leader, 1); err != nil {
		return kvClient{}, err
	}
	for _, follower := range followers {
		if err := errors.Join(
			follower.call(ctx, http.MethodPost, "sys/storage/raft/join", object{"leader_api_addr": "https://" + leader.addr, "leader_ca_cert": string(v.ca)}, nil),
			follower.call(ctx, http.MethodPost, "sys/unseal", unseal, nil),
		); err != nil {
			return kvClient{}, err
		}
	}
	return leader, v.awaitVoters(ctx, leader, servers) // until the followers vote, a write does not wait for them
}

func (v *vaultCluster) awaitVoters(ctx context.Context, leader kvClient, want int) error {
	return v.await(ctx, func() error {
		var state struct{ Data struct{ Voters []string } }
		err := leader.call(ctx, http.MethodGet, "sys/storage/raft/autopilot/state", nil, &state)
		if err == nil && len(state.Data.Voters) < want {
			return fmt.Errorf("%d of %d servers vote", len(state.Data.Voters), want)
		}
		return err
	})
}

// await repeats try until it succeeds.
func (v *vaultCluster) await(ctx context.Context, try func() error) error {
	for err := try(); err != nil; err = try() {
		if sleep(ctx, 200*time.Millisecond) != nil {
			log, _ := os.ReadFile(v.logFile())
			return fmt.Errorf("wait for Vault: %w\n%s", err, log)
		}
	}
	return nil
}

func (v *vaultCluster) logFile() string { return filepath.Join(v.dir, "vault.log") }

func (v *vaultCluster) close() {
	for _, p := range v.processes {
		p.Stop()
	}
}
