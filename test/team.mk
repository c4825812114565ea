TEAM := $(TOOLS)/team
TEAM_PYTEST = PATH=$(TOOLS):$(POSTGRES)/server/bin:$$PATH NODE_PATH=$(OIDC_SERVER)/node_modules PYTHONPATH=$(CURDIR)/test/harness $(BOUND) \
	$(call ISOLATED,$$([ $$(id -u) = 0 ] || echo --map-current-user --keep-caps) --pid --mount-proc --kill-child) $(TEAM)/bin/python $(PYTEST) -q

SLOW += test-team
.PHONY: test-team
test-team: build $(TEAM)/installed $(POSTGRES)/installed $(OIDC_SERVER)/installed $(TOOLS)/oauth/installed ## Run a CI job and docs/team.md with hidden keys, through a broker on the network
	$(TEAM_PYTEST) test/team
	HEXRD_OAUTH=$(TOOLS)/oauth $(TEAM_PYTEST) test/team/guide.py

.PHONY: bench-team
bench-team: build $(TEAM)/installed $(OIDC_SERVER)/installed ## Compare a local broker with one that is 20 ms away
	$(TEAM_PYTEST) -s test/team/bench.py

$(TEAM)/installed: test/team.mk
	$(PYTHON) -m venv --clear $(@D)
	$(@D)/bin/pip install -q --disable-pip-version-check --no-compile 'pytest>=8,<10' \
		'h2>=4,<5' openai==3.77.0 datadog-api-client==2.62.0 websockets==17.4
	touch $@
