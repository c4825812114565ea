test-slow: test-machines

.PHONY: test-machines
test-machines: build $(VENV)/installed $(OIDC_SERVER)/installed ## Follow docs/machines.md on five containers with systemd (needs root and Debian)
	command -v systemd-nspawn || { apt-get update -q && apt-get install -q -y --no-install-recommends systemd-container; }
	PATH=$(TOOLS):$$PATH NODE_PATH=$(OIDC_SERVER)/node_modules PYTHONPATH=$(CURDIR)/test/harness \
		$(BOUND) unshare --net --mount --pid --fork --mount-proc $(VENV)/bin/python -B -m pytest -xq -p no:cacheprovider test/machines
