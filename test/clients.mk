CLIENTS := $(TOOLS)/clients

.PHONY: test-clients
test-clients: build $(CLIENTS)/installed ## Run git, services' client libraries and docs/typescript.md through the broker (needs micromamba)
	HEXRD_BIN=$(TOOLS)/hexrd HEXRD_CLIENTS=$(CLIENTS) $(GO) test -tags clients -count=1 -timeout 20m ./test/clients

$(CLIENTS)/installed: test/clients/testdata/package.json test/clients/testdata/requirements.txt
	rm -rf $(@D) && mkdir -p $(@D) && cp $^ $(@D)
	micromamba create -y -q -p $(@D)/node -c conda-forge nodejs=24.16
	micromamba create -y -q -p $(@D)/node20 -c conda-forge nodejs=20.20
	cd $(@D) && PATH=$(@D)/node/bin:$$PATH npm install --loglevel=error --ignore-scripts --no-audit --no-fund
	$(PYTHON) -m venv $(@D)/python
	$(@D)/python/bin/pip install -q --disable-pip-version-check --no-compile -r $(@D)/requirements.txt
	touch $@
