package caller

import "slices"

// ProjectAgentsEnv lists a project's agents, separated by commas. The Python SDK accepts any of them where a program declares one
// of them. It grants no identity.
const ProjectAgentsEnv = "HEXR_PROJECT_AGENTS"

// AgentsWith returns all agents of the working directory's project, if agent is one of them. Otherwise it returns only that agent.
// A project has one agent for each environment, such as dev/shop and dev/shop-live.
func (w Workplace) AgentsWith(agent string) (all []string) {
	for _, p := range w.Nearest() {
		all = append(all, p.Agent)
	}
	if !slices.Contains(all, agent) {
		return []string{agent}
	}
	return all
}
