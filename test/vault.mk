VAULT_CLIENTS := $(TOOLS)/vault-clients
VAULT_INSTALLED := $(foreach dir,conda npm python spring,$(VAULT_CLIENTS)/$(dir)/installed)

SLOW += test-vault

.PHONY: test-vault
test-vault: build $(VAULT_INSTALLED) ## Run Vault's own clients against three nodes, and compare with a Vault server
	$(GO) build -C test/vault/goclient -o $(VAULT_CLIENTS)/goclient .
	PATH=$(TOOLS):$(VAULT_CLIENTS):$(VAULT_CLIENTS)/conda/bin:$$PATH NODE_PATH=$(VAULT_CLIENTS)/npm/node_modules \
		SPRING_JARS=$(VAULT_CLIENTS)/spring PYTHONPATH=$(CURDIR)/test/harness $(BOUND) $(ISOLATED) \
		$(VAULT_CLIENTS)/python/bin/python $(PYTEST) -xq test/vault

$(VAULT_CLIENTS)/conda/installed: test/vault.mk
	rm -rf $(@D)
	micromamba create -y -q -p $(@D) -c conda-forge vault=2.0.1 opentofu=1.11.5 terraform-provider-vault=5.9.0
	touch $@

$(VAULT_CLIENTS)/npm/installed: test/vault.mk
	npm install --silent --ignore-scripts --no-package-lock --no-audit --no-update-notifier --prefix $(@D) node-vault@0.12.0
	touch $@

# This Airflow requires a Python below 3.14.
$(VAULT_CLIENTS)/python/installed: test/vault.mk | $(OLDEST_PYTHON)
	$(OLDEST_PYTHON) -m venv --clear $(@D)
	$(@D)/bin/pip install -q --disable-pip-version-check --no-compile hvac==2.4.0 pytest==8.4.2 \
		apache-airflow==3.1.8 apache-airflow-providers-hashicorp==4.5.0
	touch $@

$(VAULT_CLIENTS)/spring/installed: test/vault/spring/pom.xml
	rm -rf $(@D)
	mvn -B -q -f $< dependency:copy-dependencies -DoutputDirectory=$(@D)
	touch $@
