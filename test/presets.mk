PRESETS := $(TOOLS)/presets

test-slow: test-presets

# The network namespace has only loopback, so a client that misses the broker reaches nobody.
.PHONY: test-presets
test-presets: build $(PRESETS)/npm-installed $(PRESETS)/pip-installed ## Run each preset's Python and Node clients through the broker (needs Linux and micromamba)
	HEXRD_BIN=$(TOOLS)/hexrd HEXRD_PRESETS=$(PRESETS) $(GO) test -tags clients -count=1 -timeout 20m -exec "$(ISOLATED)" ./test/presets

$(PRESETS)/node/bin/node:
	micromamba create -y -q -p $(PRESETS)/node -c conda-forge nodejs=24.16

$(PRESETS)/npm-installed: test/presets/testdata/package.json | $(PRESETS)/node/bin/node
	cp $< $(@D)
	cd $(@D) && PATH=$(@D)/node/bin:$$PATH npm install --loglevel=error --ignore-scripts --no-audit --no-fund
	touch $@

$(PRESETS)/pip-installed: test/presets/testdata/requirements.txt
	$(PYTHON) -m venv $(@D)/python
	$(@D)/python/bin/pip install -q --disable-pip-version-check --no-compile -r $<
	touch $@
