# make demo and make test are written for macOS too: GNU make 3.81 and BSD tools.
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

GO ?= go
TOOLCHAIN := $(shell GO='$(GO)' $(if $(GOTOOLCHAIN),GOTOOLCHAIN=$(GOTOOLCHAIN)) deploy/toolchain.sh || echo none)
ifeq ($(TOOLCHAIN),none)
$(error deploy/toolchain.sh failed: see its message above)
else ifneq ($(TOOLCHAIN),)
export GOTOOLCHAIN := $(TOOLCHAIN)
endif
# Whatever gets deployed is built with Go's latest security fixes. If go.mod named this version, every build would download it.
RELEASE_TOOLCHAIN := go$(shell cat deploy/go-version)
release image wheels vuln: export GOTOOLCHAIN := $(RELEASE_TOOLCHAIN)
# Go compiles every dependency again for each set of flags. So every go command, also in scripts and tests, inherits
# those of a release. Only the race detector needs cgo.
export CGO_ENABLED := 0
export GOFLAGS := $(strip $(filter-out -trimpath,$(shell $(GO) env GOFLAGS)) -trimpath)

TOOLS := $(CURDIR)/bin
SCHEMATHESIS := $(TOOLS)/schemathesis/bin/st
TSC := $(TOOLS)/tsc/node_modules/.bin/tsc
KUBERNETES := $(TOOLS)/kubernetes
EXAMPLES ?= 500
PYTHON ?= python3
# pip installs with --no-compile, since the tests import a fraction of what it installs. Python must cache that fraction.
unexport PYTHONDONTWRITEBYTECODE
VENV := $(TOOLS)/venv
EXTRAS := openai,anthropic,otel,settings,pytest
TIME ?= 30m
SECRETS ?= 20000
SEED ?= $(shell date +%s)
HARNESS := $(CURDIR)/test/harness
# Stops a step that prints nothing for LIMIT seconds, and kills what it leaves behind. Each test that ends prints a mark.
LIMIT ?= 1200
BOUND = $(PYTHON) -I $(HARNESS)/bound.py $(LIMIT)
# Runs targets, and prints their progress, failures and totals. The target that uses it must have made compile.
SUITES = $(PYTHON) -I $(HARNESS)/suites.py --make '$(MAKE) -s -o build -o compile' --logs $(TOOLS)/logs
# Runs a command with its own mounts, and a network that has only loopback. $(call ISOLATED,FLAGS) maps the user in another way.
ISOLATED = $(HARNESS)/loopback.sh $(or $(1),--map-root-user)
# For the suites in test/. A test that takes ten minutes prints its stacks, and continues.
PYTEST := -B -m pytest -ra -p no:cacheprovider -o faulthandler_timeout=600
JEPSEN = $(GO) run ./jepsen -seed $(SEED) -python $(VENV)/bin/python

HEXRD_TEST_BIN := $(TOOLS)/test/hexrd
# golangci-lint runs go vet.
GO_BOUND = $(BOUND) $(PYTHON) -I $(HARNESS)/gotest.py $(GO) test -json -vet=off -timeout 0
# Go's cache of results does not notice a change in an outside program.
GO_SUITE = $(GO_BOUND) -count=1
# More tests run at once than there are cores, since clusters mostly wait.
GO_TEST = HEXRD_TEST_BIN=$(HEXRD_TEST_BIN) GORACE=atexit_sleep_ms=0 $(GO_BOUND) -parallel 6
# Tests collect garbage as rarely as a real node does, except under the race detector, which multiplies their memory.
RARE_GC := GOGC=400
ifeq ($(shell uname),Darwin)
# The default is too long for the paths of unix sockets.
export TMPDIR := /private/tmp
# These use Linux's namespaces, FUSE and timers.
LINUX_ONLY := $(addprefix %/,jepsen $(addprefix jepsen/,arena campaign internal/availability lazyfs nemesis network report workload) test/bench/tables)
endif
# The packages whose tests start clusters or fill a store, the slow ones first, and all others.
CLUSTERS = $(shell $(GO) list -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' ./test/... ./server/... ./jepsen/... ./api ./client ./... | grep -E '/internal/testcluster[] ]|^[^ ]*/hexrd/(node|cluster|store) ' | cut -d' ' -f1)
UNITS = $(filter-out $(CLUSTERS),$(shell $(GO) list ./...))
# The packages whose goroutines share state in a node, a broker, a client or a running command, and all others.
CONCURRENT = $(shell $(GO) list ./server/... ./api/... ./broker/... ./node/... ./client ./cluster ./store ./identity ./seal ./internal/... \
	$(addprefix ./cmd/hexrd/internal/,ui process run/lasting run/program))
SEQUENTIAL = $(filter-out $(CONCURRENT) $(LINUX_ONLY),$(CLUSTERS) $(UNITS))

# Versions of the tools that the checks run. They are not dependencies of the module.
GOLANGCI_LINT := $(TOOLS)/go/github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0/golangci-lint
GOVULNCHECK := golang.org/x/vuln/cmd/govulncheck@v1.11.0
CYCLONEDX := github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0
TLOG_TOOLS := github.com/transparency-dev/tessera/cmd/fsck@v1.0.4 filippo.io/torchwood/cmd/litewitness@v0.6.1 filippo.io/torchwood/cmd/witnessctl@v0.6.1
PROTOVALIDATE := github.com/bufbuild/protovalidate@v1.2.2

# A tool's path holds its version, so only a new version builds it again.
$(TOOLS)/go/%:
	GOBIN=$(@D) $(GO) install $(*D)

# $(call CONDA_PYTHON,VERSION) is an interpreter from conda-forge, for a program that does not run on $(PYTHON).
CONDA_PYTHON = $(TOOLS)/python$(1)/bin/python
# The SDK's oldest Python, which is CrewAI's newest.
OLDEST_PYTHON := $(call CONDA_PYTHON,3.13)
.PRECIOUS: $(call CONDA_PYTHON,%)
$(call CONDA_PYTHON,%):
	micromamba create -y -q -p $(TOOLS)/python$* -c conda-forge python=$* pip

# The client suites' Node, from conda-forge: a version, its start, or "latest". Coding agents expect ripgrep beside it.
NODE_VERSION := 26.10
NODE := $(TOOLS)/nodejs
$(NODE)/installed: $(NODE)/version-$(NODE_VERSION)
	touch $@

$(NODE)/version-$(NODE_VERSION):
	rm -rf $(@D)
	micromamba create -y -q -p $(@D) -c conda-forge 'nodejs=$(NODE_VERSION:latest=*)' ripgrep
	touch $@

# Installs a rule's first prerequisite, a package.json, beside its target. Node gets hard links there, which still work
# when a test mounts that directory elsewhere.
define NPM_INSTALL
mkdir -p $(@D) && cp $< $(@D) && rm -rf $(@D)/node && cp -al $(NODE) $(@D)/node
cd $(@D) && PATH=$(NODE)/bin:$$PATH npm install --loglevel=error --ignore-scripts --no-audit --no-fund
endef

# $(call UNPACK,PACKAGE,PATTERN) unpacks a package beside a rule's target, with those of its dependencies that match.
# Their names differ between Debian and Ubuntu.
define UNPACK
rm -rf $(@D) && mkdir -p $(@D)
download() { apt-get download -q $(1) $$(apt-cache depends $(1) | awk '$$1 == "Depends:" && /$(2)/ { print $$2 }'); }; \
	cd $(@D) && { download || { apt-get update -q && download; }; }
for deb in $(@D)/*.deb; do dpkg -x $$deb $(@D) || exit 1; done
endef

MAIN_TARGETS := build demo test check test-release test-slow reference help-all
DESCRIBE = awk -F ':.*\#\# ' '/^[a-z-]+:/ && NF == 2 { printf "  %-22s %s\n", $$1, $$2 }'

.PHONY: help help-all
help:
	@for target in $(MAIN_TARGETS); do grep "^$$target:" Makefile; done | $(DESCRIBE)

help-all: ## List all targets. CONTRIBUTING.md says what each suite needs
	@$(DESCRIBE) $(MAKEFILE_LIST) | sort

.PHONY: build
build: ## Build bin/hexrd
	$(GO) build -o $(TOOLS)/hexrd ./cmd/hexrd

.PHONY: exporter
exporter: build ## Build bin/hexrd and bin/hexrd-export, which convert a cluster from before 0.1.0 (docs/convert.md)
	GO=$(GO) cmd/hexrd-export/build.sh $(TOOLS)/hexrd-export

.PHONY: demo
demo: ## Build, and show the main job on a three-node cluster
	@test -x $(TOOLS)/hexrd || echo "Downloading and compiling about 1,300 Go packages. The compiler prints nothing, and takes about five minutes on two cores"
	@$(MAKE) build
	$(TOOLS)/hexrd dev tour

.PHONY: test
test: ## Run every package's tests, the Python tests and the tour
	@echo "Building hexrd and installing the Python packages, which takes some minutes the first time"
	@TMPDIR=$$($(HARNESS)/tmpdir.sh) && export TMPDIR && \
		$(MAKE) -s -j2 compile $(VENV)/sdk && \
		$(SUITES) --jobs 3 test-clusters test-python test-units test-tour

# Compile first, so that no compiler slows down the tests' clusters. Tests run bin/test/hexrd, which has the fault points.
.PHONY: compile
compile: build
	$(GO) build -tags hexrdfault -buildvcs=false -o $(HEXRD_TEST_BIN) ./cmd/hexrd

# A package runs up to 18 nodes in one process. With more packages at once, two cores starve them into timeouts.
.PHONY: test-clusters
test-clusters: compile
	@$(RARE_GC) $(GO_TEST) -short -p 2 $(filter-out $(LINUX_ONLY),$(CLUSTERS))

.PHONY: test-units
test-units: compile
	@$(RARE_GC) $(GO_TEST) -short -p 1 $(filter-out $(LINUX_ONLY),$(UNITS))

.PHONY: test-tour
test-tour: build
	$(BOUND) $(TOOLS)/hexrd dev tour > $(TOOLS)/tour.log || { cat $(TOOLS)/tour.log; exit 1; }

.PHONY: check
check: ## Run the linters, the type checkers and the race detector (needs a C compiler)
	$(MAKE) -j2 lint check-python
	$(MAKE) test-race
	$(MAKE) test-costly

.PHONY: test-race test-race-rest test-costly
test-race: compile ## Run the concurrent packages' Go tests, except the long ones, under the race detector
	@CGO_ENABLED=1 $(GO) build -race $(CONCURRENT)
	@CGO_ENABLED=1 $(GO_TEST) -short -p 2 -race $(CONCURRENT)

test-race-rest: compile ## Run the other packages' under the race detector
	CGO_ENABLED=1 $(GO) build -race ./...
	@CGO_ENABLED=1 $(GO_TEST) -short -p 2 -race $(SEQUENTIAL)

test-costly: compile ## Run the other packages' Go tests that make test skips for their cost
	@files=$$(grep -lF 'testpace.Costly(' $$($(GO) list -f '{{range .TestGoFiles}}{{$$.Dir}}/{{.}} {{end}}{{range .XTestGoFiles}}{{$$.Dir}}/{{.}} {{end}}' $(SEQUENTIAL))) && \
		tests=$$(awk -v mark=testpace.Costly -f test/long.awk $$files) && \
		$(RARE_GC) $(GO_TEST) -p 2 -run "$$tests" $$(echo $$files | xargs -n1 dirname | uniq)

.PHONY: test-release
test-release: ## Run the slower checks, after make test
	$(MAKE) -j2 compile $(VENV)/installed
	@SEED=11 $(SUITES) jepsen-short
	@$(SUITES) --jobs 2 $(BEFORE_RELEASE)

# Most of these leave a core idle, so two run at a time. Only test-tpm uses apt, and only deploy-check uses micromamba.
BEFORE_RELEASE := test-long test-compat-short deploy-check test-tpm test-dotenv

# Files in test/ add to these.
SLOW := wheels fuzz-short fuzz-http test-python-long test-tlog test-race-rest test-race-long \
	test-oldest-python test-ui test-clients test-sandbox test-login test-postgres

.PHONY: test-slow
test-slow: EXAMPLES = 20
test-slow: compile ## Run the checks that would take CI past 40 minutes, and list what was skipped
	@EXAMPLES=$(EXAMPLES) $(SUITES) --may-skip $(SLOW)

.PHONY: test-race-long
test-race-long: compile ## Run the long tests of backups, keys and recovery under the race detector
	CGO_ENABLED=1 $(GO_TEST) -p 1 -race ./test/system ./jepsen/lazyfs \
		-run '^Test(Drill|Checkpoints|SettingsAndBlocks|ProjectsKeepTheirVariables|RecoverFromALostQuorum|PowerCutsLoseNothing)$$'

.PHONY: wheels
wheels: ## Build the Python wheels, each with the program hexrd, for Linux and macOS, into bin/wheels
	for system in linux darwin; do for arch in amd64 arm64; do \
		GOOS=$$system GOARCH=$$arch $(PYTHON) -m pip wheel -q --no-deps -w $(TOOLS)/wheels ./sdk/python || exit 1; \
	done; done

# It needs root, as buildah does for an image without a container engine.
# The checks use image-for-tests, which is built with the installed Go and so reuses its compiled packages.
.PHONY: image image-for-tests
image: ## Build the container image hexrd (needs Debian or Ubuntu, root, buildah and ca-certificates)
image image-for-tests:
	GO=$(GO) deploy/image/build.sh $(TOOLS)/image

.PHONY: deploy-check
deploy-check: image-for-tests $(KUBERNETES)/installed ## Check what is in deploy/ (needs promtool and systemd-analyze, from Debian)
	deploy/check/units.sh
	cd deploy/prometheus && promtool check rules alerts.yaml && promtool test rules alerts_test.yaml
	BIN=$(KUBERNETES)/bin deploy/check/kubernetes.sh
	$(BOUND) deploy/check/image.sh

# A Kubernetes API server without nodes, and helm.
$(KUBERNETES)/installed:
	micromamba create -y -q -p $(KUBERNETES) -c conda-forge kubernetes-server=1.34 kubernetes-client=1.34 kubernetes-helm=4 etcd
	touch $@

.PHONY: release
release: ## Build programs, wheels, images, bills of materials and checksums of this commit into bin/release
	GOBIN=$(TOOLS) $(GO) install $(CYCLONEDX)
	deploy/release.sh

.PHONY: test-long
test-long: compile ## Run in full the Go tests that make test and make check shorten or skip
	files=$$(grep -rlE --exclude-dir=bin --include='*_test.go' 'testing\.Short\(|testcluster\.Long\(' .) && tests=$$(awk -v mark='testing.Short|testcluster.Long' -f test/long.awk $$files) && \
		$(RARE_GC) $(GO_TEST) -p 2 -run "$$tests" $$(echo $$files | xargs -n1 dirname | sort -u)

SDK_PYTEST = cd sdk/python && $(RARE_GC) HEXRD_BIN=$(TOOLS)/hexrd $(BOUND) $(VENV)/bin/python -m pytest -q -n 2 --dist worksteal

.PHONY: test-python test-python-long test-python-all
test-python: build $(VENV)/sdk ## Build the Python SDK's wheel, and test it from a clean virtual environment
	$(SDK_PYTEST) -m 'not long'

test-python-long: build $(VENV)/installed ## Run the Python tests that make test leaves out
	$(SDK_PYTEST) -m long

test-python-all: build $(VENV)/installed
	$(SDK_PYTEST)

# make test needs only $(VENV)/sdk. The other suites also get the clouds' SDKs and the agent frameworks.
$(VENV)/installed: $(VENV)/sdk
	cd sdk/python && $(VENV)/bin/pip install -q --no-compile $$(ls $(TOOLS)/wheel/*.whl)[$(EXTRAS),aws,gcp,azure] --group long
	touch $@

# An edit of the SDK replaces only the SDK in the environment.
$(VENV)/sdk: $(VENV)/dependencies $(TOOLS)/wheel/built
	$(VENV)/bin/pip install -q --force-reinstall --no-deps $(TOOLS)/wheel/*.whl
	touch $@

$(VENV)/dependencies: sdk/python/pyproject.toml | $(TOOLS)/wheel/built
	rm -rf $(VENV)
	$(PYTHON) -m venv $(VENV)
	$(VENV)/bin/pip install -q --upgrade pip
	cd sdk/python && $(VENV)/bin/pip install -q --no-compile $$(ls $(TOOLS)/wheel/*.whl)[$(EXTRAS)] --group test
	touch $@

$(TOOLS)/wheel/built: sdk/python/pyproject.toml sdk/python/hatch_build.py deploy/licenses.py $(shell find sdk/python/src -type f -not -name '*.pyc') | build
	rm -rf $(@D)
	$(PYTHON) -m pip wheel -q --disable-pip-version-check --no-deps -w $(@D) ./sdk/python
	touch $@

.PHONY: check-python
check-python: $(VENV)/installed $(TSC) ## Lint and type-check the Python SDK and the hooks of hexrd run, and lint test/ (needs npm)
	$(VENV)/bin/pip install -q 'pyright[nodejs]>=1.1.414,<2' 'ruff>=0.17,<1'
	cd sdk/python && $(VENV)/bin/ruff check . ../../deploy && $(VENV)/bin/ruff format --check . ../../deploy/*.py && $(VENV)/bin/mypy && $(VENV)/bin/pyright --pythonpath $(VENV)/bin/python
	$(VENV)/bin/ruff check test && $(VENV)/bin/ruff format --check test
	cd cmd/hexrd/internal/run/hooks && $(VENV)/bin/ruff check . && $(VENV)/bin/ruff format --check . && $(VENV)/bin/mypy && \
		$(TSC) --noEmit --checkJs --strict --noUnusedLocals --skipLibCheck --module node16 --types node --typeRoots $(TOOLS)/tsc/node_modules/@types files/*.cjs

$(TSC):
	npm install --prefix $(TOOLS)/tsc --loglevel=error --ignore-scripts --no-audit --no-fund typescript@7.1.2 @types/node@26.6.13

.PHONY: vet
vet: lint

.PHONY: lint
lint: $(GOLANGCI_LINT) ## Run golangci-lint: go vet, gofmt, which package may import which, and more
	$(GOLANGCI_LINT) run --allow-serial-runners
	cd test/bench/etcd && $(GO) vet ./... # a module of its own
	@! gofmt -l $(filter-out bin/,$(wildcard */)) | grep . || { echo "run gofmt -w"; exit 1; } # also the files that the linter's build leaves out

.PHONY: vuln
vuln: ## Run govulncheck (needs its vulnerability database)
	$(GO) run $(GOVULNCHECK) ./...

.PHONY: fuzz
fuzz: ## Fuzz every decoder, and a node, for a minute each (FUZZTIME)
	./fuzz.sh

.PHONY: fuzz-http
fuzz-http: LIMIT = 3600
fuzz-http: $(SCHEMATHESIS) ## Fuzz three nodes with schemathesis, for some minutes (EXAMPLES)
	HEXRD_SCHEMATHESIS=$(SCHEMATHESIS) HEXRD_EXAMPLES=$(EXAMPLES) $(GO_SUITE) ./test/system -run TestSchemaFuzzer -v

.PHONY: test-tlog
test-tlog: ## Check an audit archive with tools that others wrote for transparency logs
	mkdir -p $(TOOLS)/tlog
	for tool in $(TLOG_TOOLS); do GOBIN=$(TOOLS)/tlog $(GO) install $$tool || exit 1; done
	HEXRD_TLOG_TOOLS=$(TOOLS)/tlog $(GO_SUITE) ./cmd/hexrd/internal/auditing/archive -run 'Fsck|Witness' -v

.PHONY: chromium
chromium:
	command -v chromium || { apt-get update -q && apt-get install -q -y --no-install-recommends chromium fonts-dejavu-core; }

.PHONY: test-ui
test-ui: chromium ## Use the pages of hexrd ui in Chromium, and put pictures of them into bin/ui (installs Debian's chromium)
	mkdir -p $(TOOLS)/ui
	HEXRD_SCREENSHOTS=$(TOOLS)/ui $(GO_SUITE) -tags browser -run TestInABrowser ./cmd/hexrd/internal/ui

.PHONY: fuzz-short
fuzz-short: ## Fuzz every decoder, and a node, for a second each
	FUZZBUILD=plain FUZZTIME=1s $(BOUND) ./fuzz.sh

# Install schemathesis into a virtual environment of its own.
$(SCHEMATHESIS): test/system/testdata/schemathesis.txt
	rm -rf $(TOOLS)/schemathesis
	python3 -m venv $(TOOLS)/schemathesis
	$(TOOLS)/schemathesis/bin/pip install --quiet --disable-pip-version-check -r test/system/testdata/schemathesis.txt
	touch $@

.PHONY: drill
drill: ## Back up a cluster under load, restore it at other addresses, and compare every secret and audit row (SECRETS)
	HEXRD_OPERATIONS=$(SECRETS) $(GO) test ./test/system -run TestDrill -count=1 -timeout 60m -v

.PHONY: jepsen
jepsen: ## Run real nodes under faults, for TIME (30m), from SEED, with further FLAGS
	$(JEPSEN) -out jepsen-out -time $(TIME) $(FLAGS)

.PHONY: jepsen-short
jepsen-short: ## Run real nodes under faults for a minute or two
	$(BOUND) $(JEPSEN) -out jepsen-out/short -runs 2 -run 20s $(FLAGS)

.PHONY: jepsen-availability
jepsen-availability: ## Hold one or two faults for 45 s, in the regular or some CASES: the cluster must serve meanwhile (as root)
	$(JEPSEN) -out jepsen-out/availability -availability '$(or $(CASES),*)' $(FLAGS)

.PHONY: jepsen-upgrade
jepsen-upgrade: ## Run real nodes under faults while they are upgraded from the last release, or from a later commit FROM
	rm -rf $(TOOLS)/old && mkdir -p $(TOOLS)/old && git archive $(or $(FROM),$(LAST_RELEASE)) | tar x -C $(TOOLS)/old
	cd $(TOOLS)/old && $(GO) build -tags hexrdfault -o $(TOOLS)/hexrd-old ./cmd/hexrd
	rm -rf $(TOOLS)/old
	$(JEPSEN) -out jepsen-out/upgrade -old $(TOOLS)/hexrd-old -time $(TIME) $(FLAGS)

.PHONY: jepsen-mutants
jepsen-mutants: ## Put deliberate bugs into copies of the tree: the suite must find each (as root)
	GO=$(GO) jepsen/mutants.sh

.PHONY: reference
reference: ## Generate docs/commands.md, docs/reasons.md and docs/settings.md
	$(GO) test -vet=off -count=1 ./cmd/hexrd -run TestReferenceIsCurrent -update

.PHONY: proto
proto: ## Generate the code of all protos (needs protoc)
	$(GO) build -o $(TOOLS)/ google.golang.org/protobuf/cmd/protoc-gen-go google.golang.org/grpc/cmd/protoc-gen-go-grpc
	rules=$$($(GO) mod download -json $(PROTOVALIDATE) | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')/proto/protovalidate; \
	for dir in seal/sealpb fsm/fsmpb store/storepb node/nodepb cluster/clusterpb api/hexr/v1; do \
		PATH=$(TOOLS):$$PATH protoc -I . -I $$rules --go_out=. --go_opt=paths=source_relative \
			--go-grpc_out=. --go-grpc_opt=paths=source_relative $$dir/*.proto || exit 1; \
	done

# Checks that install outside programs or libraries.
include $(wildcard test/*.mk)
