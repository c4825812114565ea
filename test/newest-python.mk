NEWEST_PYTHON := 3.15

.PHONY: test-newest-python
test-newest-python: $(TOOLS)/python$(NEWEST_PYTHON)/bin/python ## Run all of the SDK's tests on the newest Python
	$(MAKE) test-python-all PYTHON=$< VENV=$(TOOLS)/venv$(NEWEST_PYTHON)

$(TOOLS)/python$(NEWEST_PYTHON)/bin/python:
	micromamba create -y -q -p $(TOOLS)/python$(NEWEST_PYTHON) -c conda-forge python=$(NEWEST_PYTHON) pip
