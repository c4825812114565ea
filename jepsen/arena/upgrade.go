package arena

// Outdated reports whether the node still uses the earlier binary.
func (n *Node) Outdated() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.program != n.c.cfg.Program
}

// Upgrade makes the node's next process use the binary under test.
func (n *Node) Upgrade() {
	n.mu.Lock()
	n.program = n.c.cfg.Program
	n.mu.Unlock()
	n.c.mu.Lock()
	defer n.c.mu.Unlock()
	n.c.upgrading = true
}

// UpgradeAll kills and upgrades the outdated members; Recover starts them again. An outdated node that needs a snapshot
// from an upgraded one can't catch up until then.
func (c *Cluster) UpgradeAll() {
	for _, n := range c.Members() {
		if n.Outdated() {
			n.Kill(false)
			n.Upgrade()
		}
	}
}
