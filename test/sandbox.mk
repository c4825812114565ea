# The network namespace has only loopback. Root needs no user namespace, and so can run the commands as a real ordinary user.
SANDBOX_PYTEST = TOOLS=$(TOOLS) PYTHONPATH=$(CURDIR)/test/harness:$(CURDIR)/test/agents $(BOUND) \
	$(call ISOLATED,$$([ $$(id -u) = 0 ] || echo --map-root-user)) $(VENV)/bin/python -B -m pytest -q -p no:cacheprovider

test-slow: test-sandbox-programs

.PHONY: test-sandbox test-sandbox-programs bench-sandbox
test-sandbox: build $(VENV)/installed ## Check what hexrd run --sandbox allows and stops (needs Linux, bubblewrap, curl, git, ip and openssl)
	$(SANDBOX_PYTEST) test/sandbox

test-sandbox-programs: build $(VENV)/installed $(TOOLS)/agents/npm/installed $(TOOLS)/postgres/installed ## Run opencode, Node and psql in the sandbox
	$(SANDBOX_PYTEST) test/sandbox/programs.py

bench-sandbox: build $(VENV)/installed ## Measure what --sandbox adds to a start
	$(SANDBOX_PYTEST) -s test/sandbox/bench.py
