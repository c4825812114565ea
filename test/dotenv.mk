PYTHON_DOTENV := 'python-dotenv[cli]==1.2.5'
NODE_DOTENV := dotenv@18.0.10

.PHONY: test-dotenv
test-dotenv: $(TOOLS)/dotenv/installed ## Compare the .env parser with python-dotenv and Node's dotenv on 1,000 generated files
	HEXRD_DOTENV_LIBRARIES=$(TOOLS)/dotenv $(GO_SUITE) -v -run TestLibraries ./cmd/hexrd/internal/ingest/dotenv

$(TOOLS)/dotenv/installed: test/dotenv.mk
	$(PYTHON) -m venv $(@D)
	$(@D)/bin/pip install -q --disable-pip-version-check $(PYTHON_DOTENV)
	npm install --silent --no-audit --no-package-lock --ignore-scripts --prefix $(@D) $(NODE_DOTENV)
	touch $@
