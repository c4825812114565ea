FRAMEWORKS := crewai==1.15.44 autogen-agentchat==0.7.5 'autogen-ext[openai]==0.7.5' mcp==1.30.0 openai==2.54.0 pytest==9.2.0 cryptography==51.0.1 pyjwt==2.15.1 \
	langchain==1.7.1 langchain-openai==1.8.11 langgraph==1.3.6 openai-agents==0.20.0 'pydantic-ai-slim[openai]==2.31.1' \
	llama-index-core==0.14.26 llama-index-llms-openai==0.9.1 agent-framework-core==1.26.0 agent-framework-openai==1.18.2 \
	sentry-sdk==3.1.0 ddtrace==4.16.1 opentelemetry-instrumentation-threading==0.66b2 opentelemetry-sdk==1.45.2

SLOW += test-frameworks

# Plugins are off, because ddtrace's would load ddtrace into pytest itself.
.PHONY: test-frameworks
test-frameworks: build $(TOOLS)/frameworks/installed ## Run roles in seven agent frameworks and beside Sentry, OpenTelemetry and ddtrace, and docs/mcp.md, against a stand-in model
	cd sdk/python && HEXRD_BIN=$(TOOLS)/hexrd $(BOUND) $(ISOLATED) $(TOOLS)/frameworks/bin/python -m pytest -q -W default --disable-plugin-autoload \
		tests/release_frameworks.py tests/release_handoffs.py tests/release_monitoring.py tests/test_roles.py tests/test_frameworks.py

$(TOOLS)/frameworks/installed: $(TOOLS)/frameworks/dependencies $(TOOLS)/wheel/built
	$(@D)/bin/pip install -q --disable-pip-version-check --force-reinstall --no-deps $(TOOLS)/wheel/*.whl
	touch $@

$(TOOLS)/frameworks/dependencies: test/frameworks.mk sdk/python/pyproject.toml | $(TOOLS)/wheel/built $(OLDEST_PYTHON)
	$(OLDEST_PYTHON) -m venv --clear $(@D)
	$(@D)/bin/pip install -q --disable-pip-version-check --no-compile $(FRAMEWORKS) $(TOOLS)/wheel/*.whl
	touch $@
