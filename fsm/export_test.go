package fsm

// ChangeDirectory adds a path or removes it: TestDirectory would need 100,000 secrets otherwise.
func ChangeDirectory(t Tx, key []byte, path string, add bool) {
	if d := (directory{t, key}); add {
		d.add(path)
	} else {
		d.remove(path)
	}
}

// ScanDirectory is what a listing reads.
var ScanDirectory = scan

// Levels is the table of what came after level 0.
var Levels = levels

// BindingDigest is what a version remembers of its binding.
var BindingDigest = bindingDigest
