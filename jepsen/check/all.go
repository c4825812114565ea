package check

// All runs every checker of histories. Porcupine's diagrams of failures go to dir.
func All(e *Evidence, dir string) []Result {
	return []Result{
		Answers(e), Settled(e), Audit(e), Order(e), Replay(e), Register(e, dir), Versions(e), List(e), Scope(e),
		watches(e), rotations(e), uses(e), caps(e),
	}
}
