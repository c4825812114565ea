CLIENTS := $(TOOLS)/clients

.PHONY: test-clients
test-clients: build $(CLIENTS)/installed ## Run git, services' client libraries and the TypeScript recipes through the broker
	HEXRD_BIN=$(TOOLS)/hexrd HEXRD_CLIENTS=$(CLIENTS) $(GO_SUITE) -tags clients -exec "$(ISOLATED)" ./test/clients -run TestClients

$(CLIENTS)/installed: test/clients/testdata/package.json test/clients/testdata/requirements.txt $(NODE)/installed
	rm -rf $(@D) && mkdir -p $(@D) && cp $(<D)/requirements.txt $(@D)
	$(NPM_INSTALL)
	micromamba create -y -q -p $(@D)/node20 -c conda-forge nodejs=20.20
	$(PYTHON) -m venv $(@D)/python
	$(@D)/python/bin/pip install -q --disable-pip-version-check --no-compile -r $(@D)/requirements.txt
	touch $@

SLOW += test-http2
.PHONY: test-http2
test-http2: build $(TOOLS)/http2/installed ## Run the gRPC clients of Gemini and xAI, and Node's Bedrock client, through the broker
	HEXRD_BIN=$(TOOLS)/hexrd HEXRD_CLIENTS=$(TOOLS)/http2 $(GO_SUITE) -tags clients -exec "$(ISOLATED)" ./test/clients -run TestHTTP2

$(TOOLS)/http2/installed: $(addprefix test/clients/testdata/http2/,package.json requirements.txt) $(NODE)/installed
	$(NPM_INSTALL)
	$(PYTHON) -m venv $(@D)/python
	$(@D)/python/bin/pip install -q --disable-pip-version-check --no-compile -r $(<D)/requirements.txt
	touch $@
