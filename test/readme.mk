README := $(TOOLS)/readme

SLOW += test-readme

# The commands run without a network, so pip gets the packages from a directory.
.PHONY: test-readme
test-readme: build $(VENV)/installed $(README)/downloaded ## Run both READMEs' commands as they are written, from pip install on
	cd sdk/python && PIP_FIND_LINKS=$(README) $(BOUND) $(ISOLATED) $(VENV)/bin/python -m pytest -q tests/release_readme.py

$(README)/downloaded: sdk/python/pyproject.toml | $(VENV)/installed
	$(VENV)/bin/pip download -q -d $(README) hatchling $$(ls $(TOOLS)/wheel/*.whl)[openai]
	rm $(README)/hexr-*
	touch $@
