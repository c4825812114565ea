.PHONY: test-oldest-python
test-oldest-python: $(OLDEST_PYTHON) ## Run all of the SDK's tests on the oldest Python that it supports
	$(MAKE) test-python-all PYTHON=$< VENV=$(TOOLS)/venv-oldest
