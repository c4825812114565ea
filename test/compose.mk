COMPOSE := $(TOOLS)/compose

# APP on the command line chooses among the other applications.
ifeq ($(origin APP),file)
test-apps: test-compose
endif

.PHONY: test-compose
test-compose: build $(VENV)/installed ## Run Compose projects on a Docker engine in its own namespaces (needs root, Debian 12, cgroup v1 and micromamba)
	@if why=$$(deploy/check/kubelet.sh $(COMPOSE) check 2>&1); then \
		$(MAKE) $(COMPOSE)/installed && \
		PATH=$(dir $(abspath $(APPS_HEXRD))):$(COMPOSE)/debian/usr/bin:$(COMPOSE)/debian/usr/sbin:$$PATH HEXRD_COMPOSE=$(COMPOSE) HEXRD_APPS=$(APPS) \
		PYTHONPATH=$(CURDIR)/test/harness $(BOUND) test/apps/compose/confine.sh \
		$(VENV)/bin/python -B -m pytest -v --tb=short -p no:cacheprovider --confcutdir test/apps test/apps/compose; \
	else echo "SKIPPED: $$why"; fi

# Debian's packages are only unpacked, because installing them would start an engine on the machine.
$(COMPOSE)/installed: DEBS = docker.io containerd runc iptables libip4tc2 libip6tc2 libxtables12 libdevmapper1.02.1 libseccomp2
$(COMPOSE)/installed: test/apps/compose/project/requirements.txt | $(APPS_PATH)/uv
	rm -rf $(@D)/* && mkdir -p $(@D)/debian
	micromamba create -y -q -p $(@D)/conda -c conda-forge docker-compose=5 postgresql=18.6
	cd $(@D)/debian && { apt-get download -q $(DEBS) || { apt-get update -q && apt-get download -q $(DEBS); }; }
	for deb in $(@D)/debian/*.deb; do dpkg -x $$deb $(@D)/debian && rm $$deb || exit 1; done
	$(APPS_PATH)/uv pip install -q --exclude-newer $(APPS_DATE) --python /usr/bin/python3 --compile-bytecode --target $(@D)/packages -r $<
	touch $@
