OIDC_SERVER := $(TOOLS)/oidc-server

.PHONY: test-login
test-login: build $(VENV)/installed $(KUBERNETES)/installed $(OIDC_SERVER)/installed ## Run a cluster without SPIRE, with logins from kube-apiserver and an OIDC server
	PATH=$(TOOLS):$(KUBERNETES)/bin:$$PATH NODE_PATH=$(OIDC_SERVER)/node_modules PYTHONPATH=$(CURDIR)/test/harness \
		$(BOUND) $(ISOLATED) $(VENV)/bin/python $(PYTEST) -xq test/login

$(OIDC_SERVER)/installed: test/login.mk
	npm install --silent --ignore-scripts --no-package-lock --prefix $(@D) oauth2-mock-server@8.2.0
	touch $@
