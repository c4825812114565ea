// Package localstate lists what the dev cluster and its projects keep on this machine, and what each command does with it.
// Other packages read and write the files, and take their paths from here.
package localstate

// Action is what a command does with a kind of state.
type Action string

const (
	Keep   Action = ""       // the command does not touch it
	Report Action = "report" // it stays, and the command says so, because it may hold secrets
	Delete Action = "delete"
	Copy   Action = "copy" // into the backup
	// Replace moves it aside. The restored cluster gets the backup's, or starts without.
	Replace Action = "replace"
)

// Kind is one kind of state.
type Kind struct {
	Name   string   // in the dev cluster's directory; it may be a pattern
	Shared bool     // by all dev clusters, so Name is in Root instead
	Files  []string // the patterns of a directory's files. One that ends in a slash stands for a whole subdirectory
	What   string   // for the message of Report

	Fresh, Backup, Restore, Forget Action

	// prefix starts the names of one project's subdirectories, if the kind has any.
	prefix func(dir, agent string) string
}

// The state of projects.
var (
	// Projects has an entry for each directory and agent, with all its choices, such as proxy_only. Forget applies to that entry.
	Projects = Kind{
		Name:  "projects.json",
		Fresh: Delete, Backup: Copy, Restore: Replace, Forget: Delete,
	}
	// Forgotten has the entries that `hexrd project forget` has removed. They keep other directories from those agents' secrets.
	Forgotten = Kind{
		Name:  "forgotten.json",
		Fresh: Delete, Backup: Copy, Restore: Replace,
	}
	// LastRuns has the agent of each directory in which a program ran without a project.
	LastRuns = Kind{
		Name: "last-runs", Files: []string{"*/agent"}, prefix: byDirectory,
		Fresh: Delete, Restore: Replace, Forget: Delete,
	}
	// Receipts recognize the values of hidden keys. Nothing reads the .superseded marks, which the backups of 0.10.0 have.
	Receipts = Kind{
		Name: "imported", Files: []string{hash, hash + ".[0-9]*", hash + ".superseded"},
		Fresh: Delete, Backup: Copy, Restore: Replace,
	}
	// Quarantine has a ledger for each agent whose secrets or source a sandboxed program could change.
	Quarantine = Kind{
		Name: "sandbox-quarantine", Files: []string{"*.json", "*.json.lock", "*.json.running"},
		Fresh: Delete, Backup: Copy, Restore: Replace,
	}
	// Fronts hold readable secrets and the passwords of lasting fronts, which must not open another cluster.
	Fronts = Kind{
		Name: "fronts", Files: []string{"*/front.json", "*/env", "*/*.env", "*/*.yaml", "*/public/"}, prefix: FrontName,
		Fresh: Delete, Restore: Replace, Forget: Delete,
	}
	// Sandboxes has the private homes, the confirmed roles, and the snapshots of settings.
	Sandboxes = Kind{
		Name: "hexrd-sandbox", Shared: true, Files: []string{"*-*/", "*.json", "*.json.lock", "snapshots/*"}, prefix: byDirectory,
		What:  "what sandboxed programs saved in their home",
		Fresh: Report, Forget: Report,
	}
	// Originals are the .env files that 0.10.0 saved before it rewrote them. They may have keys that no cluster has, so nothing deletes them.
	Originals = Kind{
		Name: "hexrd-originals", Shared: true, Files: []string{"*/[0-9]*.*"}, prefix: byDirectory,
		What:  "the copies of .env files that hexrd 0.10.0 saved",
		Fresh: Report, Forget: Report,
	}
)

// The state of the cluster itself. A restored cluster gets a new CA, so that its nodes and the original's refuse each other.
var (
	CA       = Kind{Name: "ca", Files: everything, Fresh: Delete, Restore: Replace}
	Bundle   = Kind{Name: "ca.pem", Fresh: Delete, Restore: Replace}
	Cluster  = Kind{Name: "dev.json", Fresh: Delete, Backup: Copy, Restore: Replace}
	Issuer   = Kind{Name: "issuer", Files: everything, Fresh: Delete, Backup: Copy, Restore: Replace}
	Nodes    = Kind{Name: "nodes", Files: everything, Fresh: Delete, Backup: Copy, Restore: Replace}
	Staged   = Kind{Name: ".hexrd-restoring", Files: everything, Fresh: Delete} // a killed backup or restore leaves a whole cluster here
	Replaced = Kind{Name: "replaced-*", Files: everything, What: "a cluster that a restore replaced", Fresh: Report}
)

// Table has every kind. Tests fail for a file that it lacks.
var Table = []Kind{
	CA, Bundle, Cluster, Issuer, Nodes, Staged, Replaced,
	Projects, Forgotten, LastRuns, Receipts, Quarantine, Fronts, Sandboxes, Originals,

	// These belong to no project, and hold none of the cluster's secrets.
	{Name: "*.lock"},
	{Name: "*.log"},
	{Name: "*.sock"},
	{Name: "hexrd-contexts", Shared: true, Files: everything},
	{Name: "hexrd-hooks-*", Shared: true, Files: everything},
	{Name: "hexrd-run", Shared: true, Files: everything},
}
