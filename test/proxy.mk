SLOW += test-proxy

# The namespace starts with only loopback. The tests link it to a second one, which has the proxy and the services.
.PHONY: test-proxy
test-proxy: build $(VENV)/installed $(TOOLS)/proxy/installed ## Reach services only through tinyproxy
	PATH=$(TOOLS):$(TOOLS)/proxy/usr/bin:$(VENV)/bin:$$PATH $(SANDBOX_PYTEST) test/proxy

$(TOOLS)/proxy/installed:
	$(call UNPACK,tinyproxy-bin,tinyproxy)
	touch $@
