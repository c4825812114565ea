VAULT_CLIENTS := $(TOOLS)/vault-clients

test-slow: test-vault

.PHONY: test-vault
test-vault: build $(VAULT_CLIENTS)/installed ## Run Vault's own clients against three nodes, and compare with a Vault server (needs micromamba and Node)
	$(GO) build -C test/vault/goclient -o $(VAULT_CLIENTS)/goclient .
	PATH=$(TOOLS):$(VAULT_CLIENTS):$(VAULT_CLIENTS)/conda/bin:$$PATH NODE_PATH=$(VAULT_CLIENTS)/node_modules PYTHONPATH=$(CURDIR)/test/harness \
		$(BOUND) $(VAULT_CLIENTS)/python/bin/python -B -m pytest -xq -p no:cacheprovider test/vault

$(VAULT_CLIENTS)/installed: test/vault.mk
	rm -rf $(@D)
	micromamba create -y -q -p $(@D)/conda -c conda-forge vault=2.0.1 opentofu=1.11.5 terraform-provider-vault=5.9.0
	npm install --silent --ignore-scripts --no-package-lock --no-audit --no-update-notifier --prefix $(@D) node-vault@0.12.0
	$(PYTHON) -m venv $(@D)/python
	$(@D)/python/bin/pip install -q --disable-pip-version-check --no-compile hvac==2.4.0 pytest==8.4.2
	touch $@
