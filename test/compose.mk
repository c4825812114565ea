COMPOSE := $(TOOLS)/compose

SLOW += test-compose

.PHONY: test-compose
test-compose: ## Run Compose projects on a Docker engine in its own namespaces
	@$(REQUIRE_CONTAINERS)
	$(MAKE) build $(VENV)/installed $(COMPOSE)/installed
	PATH=$(dir $(abspath $(APPS_HEXRD))):$(COMPOSE)/debian/usr/bin:$(COMPOSE)/debian/usr/sbin:$$PATH HEXRD_COMPOSE=$(COMPOSE) HEXRD_APPS=$(APPS) \
		PYTHONPATH=$(CURDIR)/test/harness $(BOUND) test/apps/compose/confine.sh \
		$(VENV)/bin/python $(PYTEST) -v --tb=short --confcutdir test/apps test/apps/compose

# Debian's packages are only unpacked, because installing them would start an engine on the machine.
$(COMPOSE)/installed: DEBS = docker.io containerd runc iptables libip4tc2 libip6tc2 libxtables12 libdevmapper1.02.1 libseccomp2
$(COMPOSE)/installed: test/apps/compose/project/requirements.txt | $(APPS_PATH)/uv
	rm -rf $(@D)/* && mkdir -p $(@D)/debian
	micromamba create -y -q -p $(@D)/conda -c conda-forge docker-compose=5 postgresql=18.6
	cd $(@D)/debian && { apt-get download -q $(DEBS) || { apt-get update -q && apt-get download -q $(DEBS); }; }
	for deb in $(@D)/debian/*.deb; do dpkg -x $$deb $(@D)/debian && rm $$deb || exit 1; done
	$(APPS_PATH)/uv pip install -q --exclude-newer $(APPS_DATE) --python /usr/bin/python3 --compile-bytecode --target $(@D)/packages -r $<
	touch $@
