POSTGRES := $(TOOLS)/postgres
# The tests get a network with only loopback. Nobody is mapped to root there, because PostgreSQL refuses to run as root.
POSTGRES_PYTEST = PATH=$(TOOLS):$(POSTGRES)/python/bin:$(POSTGRES)/server/bin:$(POSTGRES)/pooler/usr/sbin:$(POSTGRES)/valkey/bin:$$PATH NODE_PATH=$(POSTGRES)/node_modules \
	PYTHONPATH=$(CURDIR)/test/harness:$(CURDIR)/sdk/python/src $(BOUND) \
	$(call ISOLATED,$$([ $$(id -u) = 0 ] || echo --map-current-user --keep-caps)) python $(PYTEST) -q

.PHONY: test-postgres
test-postgres: build $(POSTGRES)/pooler/installed ## Run psql, Python's and Node's drivers and PgBouncer with the broker
	$(POSTGRES_PYTEST) test/postgres

SLOW += test-rotation
.PHONY: test-rotation
test-rotation: build $(POSTGRES)/valkey/installed ## Run the manual's rotations of PostgreSQL and Valkey through kills and outages
	$(POSTGRES_PYTEST) test/postgres/rotation_faults.py test/passwords

.PHONY: bench-postgres
bench-postgres: build $(POSTGRES)/installed ## Compare direct and brokered PostgreSQL connections with pgbench
	$(POSTGRES_PYTEST) -s test/postgres/bench.py

$(POSTGRES)/installed: test/postgres.mk
	rm -rf $(@D)
	micromamba create -y -q -p $(@D)/server -c conda-forge postgresql=18.6
	npm install --silent --ignore-scripts --no-package-lock --prefix $(@D) pg@8.23.1 pg-copy-streams@7.0.0 postgres@3.4.7
	$(PYTHON) -m venv $(@D)/python
	$(@D)/python/bin/pip install -q --disable-pip-version-check --no-compile 'anyio>=4,<5' 'h11>=0.16,<1' 'h2>=4,<5' 'pytest>=8,<10' \
		'psycopg[binary]==3.3.11' psycopg-pool==3.3.4 psycopg2-binary==2.9.13 asyncpg==0.32.0 dj-database-url==3.0.1 'sqlalchemy[asyncio]==2.1.10'
	touch $@

# conda-forge has no PgBouncer. The system's package is only unpacked, because installing it would start a service.
$(POSTGRES)/pooler/installed: $(POSTGRES)/installed
	$(call UNPACK,pgbouncer,libevent|ares)
	touch $@

$(POSTGRES)/valkey/installed: $(POSTGRES)/installed
	micromamba create -y -q -p $(@D) -c conda-forge valkey-server=9.1.0
	$(POSTGRES)/python/bin/pip install -q --disable-pip-version-check --no-compile valkey==6.2.0
	touch $@
