HIDE := $(TOOLS)/hide

test-slow: test-hide

# The namespaces have only loopback and their own /etc/hosts, so even clients that ignore proxies reach only the stand-ins.
.PHONY: test-hide
test-hide: build $(HIDE)/npm-installed $(HIDE)/pip-installed ## Take 18 real clients through import, hide and run (needs Linux and micromamba)
	HEXRD_BIN=$(TOOLS)/hexrd HEXRD_HIDE=$(HIDE) $(GO) test -vet=off -tags clients -count=1 -timeout 20m -exec "$(ISOLATED)" ./test/hide

$(HIDE)/node/bin/node:
	micromamba create -y -q -p $(HIDE)/node -c conda-forge nodejs=24.16

$(HIDE)/npm-installed: test/hide/testdata/package.json | $(HIDE)/node/bin/node
	cp $< $(@D)
	cd $(@D) && PATH=$(@D)/node/bin:$$PATH npm install --loglevel=error --ignore-scripts --no-audit --no-fund
	touch $@

$(HIDE)/pip-installed: test/hide/testdata/requirements.txt
	$(PYTHON) -m venv $(@D)/python
	$(@D)/python/bin/pip install -q --disable-pip-version-check --no-compile -r $<
	touch $@
