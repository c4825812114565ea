NEWEST_PYTHON := 3.15

test-slow: test-newest-python

.PHONY: test-newest-python
test-newest-python: $(TOOLS)/python$(NEWEST_PYTHON)/bin/python ## Run test-python on the newest Python (needs micromamba)
	$(MAKE) test-python PYTHON=$< VENV=$(TOOLS)/venv$(NEWEST_PYTHON)

$(TOOLS)/python$(NEWEST_PYTHON)/bin/python:
	micromamba create -y -q -p $(TOOLS)/python$(NEWEST_PYTHON) -c conda-forge python=$(NEWEST_PYTHON) pip
