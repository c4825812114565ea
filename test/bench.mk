COMMIT = $$(git rev-parse --short HEAD)$$(git diff --quiet HEAD -- '*.go' go.mod || echo +)
OUT ?= $(TOOLS)/bench.json
LARGE := $(if $(FULL),--secrets 1000000 --rows 10000000)
# Adds 2 ms to every sync of a command and its children, as a network disk would. strace stops a new thread at every system call
# until it makes a traced one, so it also traces sigaltstack, with which each of Go's threads begins.
SLOW_SYNCS := strace --seccomp-bpf -fqq -o /dev/null -e signal=none -e trace=fsync,fdatasync,sigaltstack -e inject=fsync,fdatasync:delay_exit=2000

.PHONY: bench-tables
bench-tables: build
	$(GO) build -o $(TOOLS)/bench-tables ./test/bench/tables

.PHONY: bench
bench: bench-tables ## Measure the standard table into test/bench/RESULTS.md and OUT (FULL=1: the large store)
	$(TOOLS)/bench-tables standard $(LARGE) --commit $(COMMIT) --page test/bench/RESULTS.md --out $(OUT)

.PHONY: bench-release
bench-release: $(TOOLS)/releases/0b1d5b29/hexrd bench-tables ## Print the rates of gets, puts and brokered requests beside 0.10.0's; a release needs ratios of at least 0.95 (needs strace)
	$(TOOLS)/bench-tables release --released $< --commit $(COMMIT) --out $(TOOLS)/bench-release.json $(FLAGS)
	$(TOOLS)/bench-tables release-kv --released $< --commit $(COMMIT) --out $(TOOLS)/bench-release-kv.json $(FLAGS)
	@echo "With 2 ms added to every sync:"
	$(SLOW_SYNCS) $(TOOLS)/bench-tables release-kv --released $< --commit $(COMMIT) --out $(TOOLS)/bench-release-2ms.json $(FLAGS)

.PHONY: bench-overload
bench-overload: $(TOOLS)/releases/0b1d5b29/hexrd bench-tables $(VENV)/sdk ## Overload nodes that have little CPU, beside 0.10.0's, in about 30 minutes (needs root and cgroup v1)
	$(TOOLS)/bench-tables overload --python $(VENV)/bin/python $(FLAGS) $(TOOLS)/hexrd $<

.PHONY: bench-vault
bench-vault: $(TOOLS)/vault-server/bin/vault bench-tables ## Measure Vault beside hexrd into test/bench/RESULTS.md and its chart (needs Linux, strace and micromamba)
	$(ISOLATED) $(TOOLS)/bench-tables vault --vault $< --commit $(COMMIT) --page test/bench/RESULTS.md --out $(TOOLS)/bench-vault.json $(FLAGS)
	$(ISOLATED) $(SLOW_SYNCS) $(TOOLS)/bench-tables vault --vault $< --section vault-2ms --commit $(COMMIT) --page test/bench/RESULTS.md --out $(TOOLS)/bench-vault-2ms.json $(FLAGS)

$(TOOLS)/vault-server/bin/vault:
	micromamba create -y -q -p $(TOOLS)/vault-server -c conda-forge vault=2.0.1

.PHONY: bench-etcd
bench-etcd: bench-tables ## Measure etcd beside hexrd into test/bench/RESULTS.md
	cd test/bench/etcd && $(GO) build -o $(TOOLS)/bench-etcd . && $(GO) build -o $(TOOLS)/etcd go.etcd.io/etcd/server/v3
	$(TOOLS)/bench-tables etcd --rounds 21 --etcd $(TOOLS)/etcd --driver $(TOOLS)/bench-etcd --commit $(COMMIT) --page test/bench/RESULTS.md --out $(TOOLS)/bench-etcd.json

.PHONY: bench-broker
bench-broker: bench-tables ## Measure brokered requests beside direct ones, into test/bench/RESULTS.md
	$(TOOLS)/bench-tables broker --commit $(COMMIT) --page test/bench/RESULTS.md --out $(TOOLS)/bench-broker.json

.PHONY: bench-start
bench-start: $(TOOLS)/dotenv/installed bench-tables ## Measure the start of hexrd run beside dotenv run, into test/bench/RESULTS.md
	$(TOOLS)/bench-tables start --dotenv $(TOOLS)/dotenv/bin/dotenv --commit $(COMMIT) --page test/bench/RESULTS.md --out $(TOOLS)/bench-start.json

.PHONY: bench-failover
bench-failover: FAILOVERS ?= 100
bench-failover: bench-tables $(VENV)/installed ## Count both clients' errors in FAILOVERS behind HAProxy, into test/bench/RESULTS.md (needs root, haproxy and iptables)
	unshare --net $(TOOLS)/bench-tables balancer --failovers $(FAILOVERS) --python $(VENV)/bin/python --commit $(COMMIT) --page test/bench/RESULTS.md --out $(TOOLS)/bench-failover.json

.PHONY: bench-faults
bench-faults: bench-tables $(VENV)/sdk ## Time both clients' calls with a damaged disk and without a quorum, into test/bench/RESULTS.md
	$(TOOLS)/bench-tables faults --rounds 3 --python $(VENV)/bin/python --commit $(COMMIT) --page test/bench/RESULTS.md --out $(TOOLS)/bench-faults.json $(FLAGS)

# The nodes of a fleet have fixed addresses behind one name.
FLEET = $(ISOLATED) sh -c 'mount --bind test/bench/replicas/hosts /etc/hosts && exec "$$@"' sh $(TOOLS)/bench-tables
FLEET_REPORT = --commit $(COMMIT) --page test/bench/RESULTS.md --out $(TOOLS)/$@.json $(FLAGS)

.PHONY: bench-replicas bench-fleet bench-fleet-python bench-fleet-released bench-fleet-lone
bench-replicas: bench-tables
	$(GO) build -o $(TOOLS)/bench-replicas ./test/bench/replicas

$(TOOLS)/bench-replicas-released: $(TOOLS)/releases/0b1d5b29/hexrd test/bench/replicas/main.go
	cp -R test/bench/replicas $(<D)/tree/test/bench
	cd $(<D)/tree && $(GO) build -buildvcs=false -o $@ ./test/bench/replicas

bench-fleet: bench-replicas ## Restart, pause and kill nodes under 2,800 watching Go clients, into test/bench/RESULTS.md (needs Linux)
	$(FLEET) fleet $(FLEET_REPORT)

bench-fleet-python: bench-tables $(VENV)/sdk ## Measure bench-fleet with 800 Python workers
	$(FLEET) fleet --section fleet-python --replicas '$(VENV)/bin/python test/bench/replicas/replicas.py' --agents 0 --every 2s $(FLEET_REPORT)

bench-fleet-released: bench-tables $(TOOLS)/bench-replicas-released ## Measure bench-fleet with 0.10.0's Go clients
	$(FLEET) fleet --replicas $(TOOLS)/bench-replicas-released --commit $(COMMIT) $(FLAGS)

bench-fleet-lone: bench-replicas $(TOOLS)/bench-replicas-released ## Measure a Go client's failover on an idle cluster, beside 0.10.0's
	$(FLEET) lone --commit $(COMMIT) --out $(TOOLS)/$@.json $(FLAGS)

.PHONY: bench-streams
bench-streams: bench-tables ## Measure the memory of 200 brokered streams with large request bodies, into test/bench/RESULTS.md
	$(TOOLS)/bench-tables streams --commit $(COMMIT) --page test/bench/RESULTS.md --out $(TOOLS)/bench-streams.json

.PHONY: bench-growth
bench-growth: bench-tables bench-disk bench-audit ## Measure how costs grow with secrets, agents, versions and audit rows
	$(TOOLS)/bench-tables growth --commit $(COMMIT) --out $(TOOLS)/bench-growth.json

.PHONY: bench-audit
bench-audit: bench-tables ## Measure audit queries and summaries at 300,000 and 3 million rows, into test/bench/RESULTS.md
	$(TOOLS)/bench-tables audit --rounds 21 --commit $(COMMIT) --page test/bench/RESULTS.md --out $(TOOLS)/bench-audit.json

.PHONY: bench-catchup
bench-catchup: bench-tables ## Measure a follower's return after 100,000 missed entries, into test/bench/RESULTS.md
	$(TOOLS)/bench-tables catchup --commit $(COMMIT) --page test/bench/RESULTS.md --out $(TOOLS)/bench-catchup.json

.PHONY: bench-disk
bench-disk: bench-tables ## Measure disk use over simulated weeks with an archived audit
	$(GO) build -tags hexrdfault -o $(TOOLS)/hexrd-faulty ./cmd/hexrd
	$(TOOLS)/bench-tables disk --hexrd $(TOOLS)/hexrd-faulty --commit $(COMMIT) --out $(TOOLS)/bench-disk.json

.PHONY: bench-go
bench-go: ## Run the benchmarks of packages
	$(GO) test -run '^$$' -bench . ./...

.PHONY: bench-python
bench-python: ## Measure what the Python SDK costs, in the environment of test-python
	HEXRD_BIN=$(TOOLS)/hexrd $(VENV)/bin/python sdk/python/bench/get.py
	HEXRD_BIN=$(TOOLS)/hexrd $(VENV)/bin/python sdk/python/bench/handler.py
	HEXRD_BIN=$(TOOLS)/hexrd $(VENV)/bin/python sdk/python/bench/first_secret.py
