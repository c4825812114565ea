test-slow: test-proxy

# The namespace starts with only loopback. The tests link it to a second one, which has the proxy and the services.
.PHONY: test-proxy
test-proxy: build $(VENV)/installed $(TOOLS)/proxy/installed ## Reach services only through tinyproxy (needs Debian 12, bubblewrap, Chromium, curl, git, ip, Node and openssl)
	PATH=$(TOOLS):$(TOOLS)/proxy/usr/bin:$(VENV)/bin:$$PATH $(SANDBOX_PYTEST) test/proxy

$(TOOLS)/proxy/installed: DEB = 'tinyproxy-bin=1.11.*'
$(TOOLS)/proxy/installed:
	mkdir -p $(@D)
	cd $(@D) && { apt-get download -q $(DEB) || { apt-get update -q && apt-get download -q $(DEB); }; }
	dpkg -x $(@D)/*.deb $(@D)
	touch $@
