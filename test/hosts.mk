PYTHON_HOSTS := gunicorn==27.0.1 gevent==26.9.0 loguru==0.8.0 sentry-sdk==3.1.0 groq==1.7.0 opentelemetry-sdk==1.46.2 pytest==9.2.0 cryptography==51.0.1

SLOW += test-python-hosts

# The environment has no OpenAI library, because tracing Groq's client must work without it.
.PHONY: test-python-hosts
test-python-hosts: build $(TOOLS)/hosts/installed ## Run the Python SDK with gunicorn, gevent, loguru, Sentry and Groq's client
	cd sdk/python && HEXRD_BIN=$(TOOLS)/hexrd $(BOUND) $(ISOLATED) $(TOOLS)/hosts/bin/python -m pytest -q -W default \
		tests/release_gevent.py tests/release_redact.py tests/release_groq.py

$(TOOLS)/hosts/installed: $(TOOLS)/hosts/dependencies $(TOOLS)/wheel/built
	$(@D)/bin/pip install -q --disable-pip-version-check --force-reinstall --no-deps $(TOOLS)/wheel/*.whl
	touch $@

$(TOOLS)/hosts/dependencies: test/hosts.mk sdk/python/pyproject.toml | $(TOOLS)/wheel/built
	$(PYTHON) -m venv --clear $(@D)
	$(@D)/bin/pip install -q --disable-pip-version-check --no-compile $(PYTHON_HOSTS) "$$(ls $(TOOLS)/wheel/*.whl)[otel]"
	touch $@
