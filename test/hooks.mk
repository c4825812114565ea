HOOKS := $(TOOLS)/hooks

SLOW += test-hooks

.PHONY: test-hooks
test-hooks: build $(VENV)/installed $(addprefix $(HOOKS)/,npm-installed pip-installed oldest node22 node24.24 newest) ## Run clients that ignore HTTPS_PROXY under --proxy
	HEXRD_TEST_PYTHONS="$(HOOKS)/oldest/bin/python $(HOOKS)/newest/bin/python" HEXRD_TEST_NODES="$(HOOKS)/oldest/bin/node $(HOOKS)/node22/bin/node $(HOOKS)/node24.24/node_modules/.bin/node $(NODE)/bin/node" \
		$(GO_SUITE) -exec "$(ISOLATED)" ./cmd/hexrd/internal/run/hooks
	$(SANDBOX_PYTEST) test/hooks

$(HOOKS)/oldest:
	micromamba create -y -q -p $@ -c conda-forge nodejs=20.20 python=3.9

$(HOOKS)/node22:
	micromamba create -y -q -p $@ -c conda-forge nodejs=22

# This Node refuses a socket with unread bytes, and conda-forge lacks it.
$(HOOKS)/node24.24:
	npm install --prefix $@ --loglevel=error --ignore-scripts --no-audit --no-fund node-linux-$$(node -p process.arch)@24.24.0

$(HOOKS)/newest:
	micromamba create -y -q -p $@ -c conda-forge python=3.15

$(HOOKS)/npm-installed: test/hooks/package.json $(NODE)/installed
	$(NPM_INSTALL)
	touch $@

# Only with-sdk has the wheel, whose .pth file would cover up a fault in sitecustomize.
$(HOOKS)/pip-installed: test/hooks/requirements.txt $(TOOLS)/wheel/built
	$(PYTHON) -m venv $(@D)/python $(@D)/with-sdk
	$(@D)/python/bin/pip install -q --disable-pip-version-check --no-compile -r $<
	$(@D)/with-sdk/bin/pip install -q --disable-pip-version-check --no-compile --force-reinstall -c $< opentelemetry-instrumentation $(TOOLS)/wheel/*.whl
	touch $@
