PYTHON_HOSTS := gunicorn==27.0.1 gevent==26.9.0 loguru==0.8.0 rich==15.0.0 sentry-sdk==3.1.0 groq==1.7.0 opentelemetry-sdk==1.46.2 pytest==9.2.0 cryptography==51.0.1
# This anthropic is the oldest that the SDK supports. It reads proxies from the environment even when told not to.
PYTHON_SERVICE := uwsgi==2.0.31 uvicorn==0.58.0 fastapi==0.170.9 flask==3.1.3 asgiref==3.14.0 openai==3.77.0 anthropic==0.100.0

SLOW += test-python-hosts

# The first environment has no OpenAI library, because tracing Groq's client must work without it.
.PHONY: test-python-hosts
test-python-hosts: build $(TOOLS)/hosts/installed $(TOOLS)/service/installed ## Run the Python SDK with gunicorn, uvicorn, uWSGI, gevent, loguru, Rich, Sentry and Groq's client
	cd sdk/python && HEXRD_BIN=$(TOOLS)/hexrd $(BOUND) $(ISOLATED) $(TOOLS)/hosts/bin/python -m pytest -q -W default \
		tests/release_gevent.py tests/release_redact.py tests/release_groq.py
	cd sdk/python && HEXRD_BIN=$(TOOLS)/hexrd $(BOUND) $(ISOLATED) $(TOOLS)/service/bin/python -m pytest -q -W default \
		tests/release_service.py tests/release_flask.py tests/release_uwsgi.py tests/test_llm.py::test_the_environment_counts_as_it_was_at_the_import

$(TOOLS)/hosts/installed $(TOOLS)/service/installed: %/installed: %/dependencies $(TOOLS)/wheel/built
	$(@D)/bin/pip install -q --disable-pip-version-check --force-reinstall --no-deps $(TOOLS)/wheel/*.whl
	touch $@

$(TOOLS)/service/dependencies: PYTHON_HOSTS += $(PYTHON_SERVICE)
$(TOOLS)/hosts/dependencies $(TOOLS)/service/dependencies: test/hosts.mk sdk/python/pyproject.toml | $(TOOLS)/wheel/built
	$(PYTHON) -m venv --clear $(@D)
	$(@D)/bin/pip install -q --disable-pip-version-check --no-compile $(PYTHON_HOSTS) "$$(ls $(TOOLS)/wheel/*.whl)[otel]"
	touch $@
