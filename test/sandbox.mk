# The network namespace has only loopback. Root needs no user namespace, and so can run the commands as a real ordinary user.
SANDBOX_PYTEST = TOOLS=$(TOOLS) PYTHONPATH=$(CURDIR)/test/harness:$(CURDIR)/test/agents:$(TOOLS)/agents/terminal $(BOUND) \
	$(call ISOLATED,$$([ $$(id -u) = 0 ] || echo --map-root-user)) $(VENV)/bin/python $(PYTEST) -q

SLOW += test-sandbox-programs test-sandbox-agents

.PHONY: test-sandbox test-sandbox-programs test-sandbox-agents bench-sandbox
test-sandbox: build $(VENV)/installed ## Check what hexrd run --sandbox allows and stops
	$(SANDBOX_PYTEST) test/sandbox

test-sandbox-programs: build $(VENV)/installed $(TOOLS)/agents/npm/installed $(TOOLS)/agents/terminal/installed $(TOOLS)/postgres/installed ## Run opencode, Node, package managers and psql in the sandbox
	$(SANDBOX_PYTEST) test/sandbox/programs.py

test-sandbox-agents: build $(VENV)/installed $(TOOLS)/agents/npm/installed $(TOOLS)/agents/terminal/installed ## Drive Claude Code, Codex and Gemini CLI in the sandbox, in a terminal
	$(SANDBOX_PYTEST) test/sandbox/agents.py

$(TOOLS)/agents/terminal/installed: | $(VENV)/installed
	$(VENV)/bin/pip install -q --disable-pip-version-check --upgrade --target $(@D) pyte==0.8.2 uv==0.14.0
	touch $@

bench-sandbox: build $(VENV)/installed ## Measure what --sandbox adds to a start
	$(SANDBOX_PYTEST) -s test/sandbox/bench.py
