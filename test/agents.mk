AGENTS := $(TOOLS)/agents
AIDER := $(AGENTS)/aider-chat@0.86.2
MCP_SDK := $(AGENTS)/mcp@1.30.0
AGENTS_PATH := $(AGENTS)/npm/node_modules/.bin:$(AGENTS)/npm/node/bin:$(MCP_SDK)/bin:$(AIDER)/bin

SLOW += test-agents

# The network namespace has only loopback, so the programs reach nothing outside. The mount namespace gets its own /etc/hosts.
.PHONY: test-agents install-agents
test-agents: build $(VENV)/installed install-agents ## Run real coding agents and an MCP server against stand-ins
	PATH=$(TOOLS):$(AGENTS_PATH):$$PATH NODE_PATH=$(AGENTS)/npm/node_modules PYTHONPATH=$(CURDIR)/test/harness $(BOUND) $(ISOLATED) \
		$(VENV)/bin/python $(PYTEST) -q test/agents

install-agents: $(AGENTS)/npm/installed $(MCP_SDK)/installed $(AIDER)/installed

$(AGENTS)/npm/installed: test/agents/package.json $(NODE)/installed
	rm -rf $(@D)
	$(NPM_INSTALL)
	ln -sf ../opencode-linux-$$($(@D)/node/bin/node -p process.arch)/bin/opencode $(@D)/node_modules/.bin/opencode
	ln -sf ../@anthropic-ai/claude-code-linux-$$($(@D)/node/bin/node -p process.arch)/claude $(@D)/node_modules/.bin/claude
	touch $@

# Aider requires a Python below 3.13.
$(AIDER)/installed: | $(call CONDA_PYTHON,3.12)
$(AIDER)/installed $(MCP_SDK)/installed:
	$(or $|,$(PYTHON)) -m venv --clear $(@D)
	$(@D)/bin/pip install -q --disable-pip-version-check --no-compile $(subst @,==,$(notdir $(@D)))
	touch $@
