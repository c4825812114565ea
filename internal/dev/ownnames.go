package dev

// hexrd's own commands use these names in the dev cluster.
const (
	// ImportBroker is the name of the broker as which an import reads a hidden key. Such a use sends no request.
	ImportBroker = "hexrd-import"
	// RestoreBroker is the name of the broker as which `hexrd project restore` reads a hidden key. Such a use sends no request.
	RestoreBroker = "hexrd-restore"
	// CopyBroker is the name of the broker as which `hexrd import --from dev` reads a hidden key. Such a use sends no request.
	CopyBroker = "hexrd-copy"
	// FilesTenant has the text of the projects' rewritten files. No project uses it.
	FilesTenant = "hexrd-files"
)
