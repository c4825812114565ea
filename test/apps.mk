APPS := $(TOOLS)/apps
APPS_PATH := $(APPS)/tools/bin
APP ?= $(notdir $(wildcard test/apps/projects/*))
APPS_HEXRD ?= $(TOOLS)/hexrd
# The projects pin their own dependencies. This date pins the indirect ones.
APPS_DATE := 2026-12-31T06:00:00Z

SLOW += test-apps

# The network namespace has only loopback, so the applications reach only the stand-ins. No process outlives the PID namespace,
# in which the shell stays to reap orphans.
.PHONY: test-apps install-apps
test-apps: build chromium $(VENV)/installed install-apps ## Run whole applications with .env and under hexrd, and compare them (APP)
	PATH=$(dir $(abspath $(APPS_HEXRD))):$(NODE)/bin:$(APPS_PATH):$$PATH HEXRD_APPS=$(APPS) PYTHONPATH=$(CURDIR)/test/harness \
		$(BOUND) $(call ISOLATED,--map-root-user --pid --mount-proc --kill-child) \
		sh -c '$(VENV)/bin/python $(PYTEST) -v --tb=short test/apps --ignore test/apps/compose --ignore test/apps/projects $(APP:%=--project %); exit $$?'

install-apps: $(APP:%=$(APPS)/%/installed)

$(APPS_PATH)/uv: | $(NODE)/installed
	micromamba create -y -q -p $(APPS)/tools -c conda-forge uv=0.12

# A project whose libraries have no build for the latest Python names an older one in .python-version.
APP_PYTHON = $(foreach pin,$(wildcard test/apps/projects/$(1)/.python-version),$(call CONDA_PYTHON,$(shell cat $(pin))))
$(foreach app,$(APP),$(eval $(APPS)/$(app)/installed: | $(call APP_PYTHON,$(app))))

# The tests mount .venv or node_modules into a copy of the project. A project with src is itself a package in .venv.
$(APPS)/%/installed: test/apps/projects/%/pyproject.toml | $(APPS_PATH)/uv
	$(APPS_PATH)/uv venv -q --clear --relocatable --python $(or $(call APP_PYTHON,$*),$(PYTHON)) $(@D)/.venv
	$(APPS_PATH)/uv pip install -q --exclude-newer $(APPS_DATE) --python $(@D)/.venv -r $< $(if $(wildcard $(<D)/src),$(<D))
	touch $@

$(APPS)/crewai/installed: $(shell find test/apps/projects/crewai/src -type f)

$(APPS)/%/installed: test/apps/projects/%/package.json | $(APPS_PATH)/uv
	mkdir -p $(@D) && cp $< $(@D)
	cd $(@D) && PATH=$(NODE)/bin:$$PATH npm install --before $(APPS_DATE) --loglevel=error --ignore-scripts --no-audit --no-fund
	touch $@
