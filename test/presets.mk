PRESETS := $(TOOLS)/presets
# Empty: all presets.
PRESET ?=
UNKNOWN_PRESETS = $(filter-out $(shell sed -n 's/^- name: //p' internal/presets/presets.yaml),$(PRESET))

SLOW += test-presets

# The network namespace has only loopback, so a client that misses the broker reaches nobody.
.PHONY: test-presets known-presets
test-presets: known-presets build $(PRESETS)/npm-installed $(PRESETS)/pip-installed ## Run each preset's Python and Node clients through the broker (PRESET)
	HEXRD_BIN=$(TOOLS)/hexrd HEXRD_PRESETS=$(PRESETS) HEXRD_ONLY_PRESETS='$(PRESET)' $(GO_SUITE) -tags clients -exec "$(ISOLATED)" ./test/presets

# A misspelled name would select no client, and the suite would pass.
known-presets:
	$(if $(UNKNOWN_PRESETS),$(error internal/presets/presets.yaml has no preset named $(UNKNOWN_PRESETS)))

$(PRESETS)/npm-installed: test/presets/testdata/package.json $(NODE)/installed
	$(NPM_INSTALL)
	touch $@

# voyageai requires a Python below 3.15.
$(PRESETS)/pip-installed: test/presets/testdata/requirements.txt | $(call CONDA_PYTHON,3.14)
	$| -m venv --clear $(@D)/python
	$(@D)/python/bin/pip install -q --disable-pip-version-check --no-compile -r $<
	touch $@
