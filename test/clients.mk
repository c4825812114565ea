CLIENTS := $(TOOLS)/clients

.PHONY: test-clients
test-clients: build $(CLIENTS)/installed ## Run git, services' client libraries and docs/typescript.md through the broker
	HEXRD_BIN=$(TOOLS)/hexrd HEXRD_CLIENTS=$(CLIENTS) $(GO_SUITE) -tags clients -exec "$(ISOLATED)" ./test/clients

$(CLIENTS)/installed: test/clients/testdata/package.json test/clients/testdata/requirements.txt | $(NODE)/installed
	rm -rf $(@D) && mkdir -p $(@D) && cp $^ $(@D)
	$(NPM_INSTALL)
	micromamba create -y -q -p $(@D)/node20 -c conda-forge nodejs=20.20
	$(PYTHON) -m venv $(@D)/python
	$(@D)/python/bin/pip install -q --disable-pip-version-check --no-compile -r $(@D)/requirements.txt
	touch $@
