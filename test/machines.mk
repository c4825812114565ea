SLOW += test-machines

ON_MACHINES = PATH=$(TOOLS):$$PATH NODE_PATH=$(OIDC_SERVER)/node_modules PYTHONPATH=$(CURDIR)/test/harness SSHD=$(TOOLS)/sshd \
	$(BOUND) unshare --net --mount --pid --fork --mount-proc $(VENV)/bin/python $(PYTEST) -xq

.PHONY: test-machines
test-machines: ## Follow the production guides and docs/assistants.md on containers with systemd and sshd
	@[ $$(id -u) = 0 ] || { echo "$@ cannot run: its containers need root"; exit 1; }
	$(MAKE) build $(VENV)/installed $(OIDC_SERVER)/installed $(TOOLS)/sshd/installed $(SPIRE)/installed
	command -v systemd-nspawn && command -v ssh && dpkg -s dbus libpam-systemd >/dev/null || \
		{ apt-get update -q && apt-get install -q -y --no-install-recommends systemd-container openssh-client dbus libpam-systemd; }
	$(ON_MACHINES) test/machines
	$(ON_MACHINES) test/machines/runbooks.py
	SPIRE=$(SPIRE) $(ON_MACHINES) test/machines/spire.py

# Only the containers unpack these, so no sshd starts on this machine.
$(TOOLS)/sshd/installed: DEBS = openssh-server libwrap0 libnsl2 sudo
$(TOOLS)/sshd/installed:
	rm -rf $(@D) && mkdir -p $(@D)
	cd $(@D) && { apt-get download -q $(DEBS) || { apt-get update -q && apt-get download -q $(DEBS); }; }
	touch $@
