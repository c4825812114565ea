package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/hexrdev/hexrd/internal/bench"
)

func newVaultCommand() *cobra.Command {
	var (
		o                options
		program, section string
	)
	cmd := &cobra.Command{
		Use: "vault", Short: "Measure Vault and hexrd in turns, with one client on the KV routes of both", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			r, err := newRun(cmd.Context(), o)
			if err != nil {
				return err
			}
			defer func() { err = errors.Join(err, r.close()) }()
			result, err := r.besideVault(cmd.Context(), program)
			if err != nil {
				return err
			}
			if section != result.section { // the page has one chart
				result.section, result.chart = section, nil
			}
			return o.write(result)
		},
	}
	o.add(cmd, 3*time.Second)
	o.addRounds(cmd)
	cmd.Flags().StringVar(&program, "vault", "bin/vault-server/bin/vault", "the path of the vault program")
	cmd.Flags().StringVar(&section, "section", "vault", "of the page")
	return cmd
}

// kvLoad is one row of the comparison.
type kvLoad struct {
	name    string
	callers int
	call    func(c kvClient, ctx context.Context, secret int) error
}

// kvLoads has the gets first, so that none waits for the puts' compactions.
var kvLoads = []kvLoad{
	{"get, 1 caller", 1, kvClient.get},
	{"get, 32 callers", 32, kvClient.get},
	{"put, 1 caller", 1, kvClient.put},
	{"put, 32 callers", 32, kvClient.put},
}

func (r *run) besideVault(ctx context.Context, program string) (_ report, err error) {
	vault := &vaultCluster{program: program, dir: r.dir}
	if vault.identity, err = r.ServerFiles(bench.Tenant+"/vault", r.dir); err != nil {
		return report{}, err
	}
	if vault.ca, err = os.ReadFile(vault.identity.Bundle); err != nil {
		return report{}, err
	}
	defer vault.close()
	r.say("starting Vault")
	theirs, err := vault.start(ctx)
	if err != nil {
		return report{}, err
	}
	ours, err := r.filledKV(ctx)
	if err != nil {
		return report{}, err
	}
	if err := theirs.fill(ctx); err != nil {
		return report{}, err
	}
	if err := r.compareBusiest(ctx, ours, theirs, vault); err != nil {
		return report{}, err
	}
	for _, l := range kvLoads {
		if err := r.alternate(ctx, r.loadKV("hexrd", ours, l), r.loadKV("Vault", theirs, l)); err != nil {
			return report{}, err
		}
	}
	if err := theirs.call(ctx, http.MethodGet, "sys/health", nil, nil); err != nil {
		return report{}, fmt.Errorf("the measured Vault server no longer leads, so the comparison is unfair: %w", err)
	}
	return r.vaultReport(vault.version), nil
}

// filledKV writes the secrets, and returns a client of hexrd's leader. Like Vault's client, it presents a token and no certificate.
func (c *cluster) filledKV(ctx context.Context) (kvClient, error) {
	ca, caErr := os.ReadFile(c.agents[0].BundleFile)
	cert, certErr := tls.LoadX509KeyPair(c.agents[0].CertFile, c.agents[0].KeyFile)
	leader, leaderErr := bench.LeaderOf(ctx, c.nodes)
	if err := errors.Join(caErr, certErr, leaderErr, c.set(ctx, map[string]string{"vault_api": "true"})); err != nil {
		return kvClient{}, err
	}
	agent := kvClient{transport: keptConnections(ca), addr: c.nodes[leader].Addr}
	agent.transport.TLSClientConfig.Certificates = []tls.Certificate{cert}
	token, err := agent.newToken(ctx, "auth/cert/login", object{})
	if err != nil {
		return kvClient{}, err
	}
	kv := kvClient{keptConnections(ca), agent.addr, token}
	return kv, kv.fill(ctx)
}

// loadKV keeps its result as "STORE LOAD".
func (r *run) loadKV(store string, c kvClient, l kvLoad) step {
	return r.drive(store+" "+l.name, l.callers, func(ctx context.Context, _ int) error { return l.call(c, ctx, rand.IntN(kvSecrets)) })
}

func (r *run) vaultReport(version string) report {
	result := report{section: "vault", text: fmt.Sprintf(
		"%s, Vault %s. Results are medians of %d rounds of %s.", machineName(), version, r.rounds, r.duration)}
	for _, l := range kvLoads {
		ours, theirs := "hexrd "+l.name, "Vault "+l.name
		rates := bars{l.name, median(r.seen[ours]), median(r.seen[theirs])}
		result.chart = append(result.chart, rates)
		result.rows = append(result.rows, r.rate(l.name, ours).against("Vault: "+number(rates.vault)+" /s", r.ratios(ours, theirs)...))
	}
	result.rows = append(result.rows, r.busiestRow(), row{Name: "client errors, hexrd and Vault", Value: float64(r.errors)}.atMost(0))
	return result
}
