OAUTH := $(TOOLS)/oauth

SLOW += test-oauth

.PHONY: test-oauth
test-oauth: build chromium $(OAUTH)/installed ## Broker tokens from a real OAuth server, and a GitHub App for git and gh
	$(GO_SUITE) -tags oauth -exec "env -i 'PATH=$$PATH' HEXRD_BIN=$(TOOLS)/hexrd HEXRD_OAUTH=$(OAUTH) $(ISOLATED)" ./test/oauth

$(OAUTH)/installed: test/oauth.mk
	rm -rf $(@D) && mkdir -p $(@D)
	micromamba create -y -q -p $(@D)/gh -c conda-forge gh=2.83
	npm install --silent --ignore-scripts --no-package-lock --prefix $(@D) oidc-provider@8.8.1
	touch $@
