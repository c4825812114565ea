POSTGRES := $(TOOLS)/postgres
POSTGRES_PYTEST = PATH=$(TOOLS):$(POSTGRES)/python/bin:$(POSTGRES)/server/bin:$$PATH NODE_PATH=$(POSTGRES)/node_modules \
	PYTHONPATH=$(CURDIR)/test/harness:$(CURDIR)/sdk/python/src $(BOUND) python -B -m pytest -q -p no:cacheprovider

.PHONY: test-postgres
test-postgres: build $(POSTGRES)/installed ## Run psql, psycopg, asyncpg, SQLAlchemy and Node's pg through the broker (needs micromamba and Node)
	$(POSTGRES_PYTEST) test/postgres

.PHONY: bench-postgres
bench-postgres: build $(POSTGRES)/installed ## Compare direct and brokered PostgreSQL connections with pgbench
	$(POSTGRES_PYTEST) -s test/postgres/bench.py

$(POSTGRES)/installed: test/postgres.mk
	rm -rf $(@D)
	micromamba create -y -q -p $(@D)/server -c conda-forge postgresql=18.6
	npm install --silent --ignore-scripts --no-package-lock --prefix $(@D) pg@8.23.1 pg-copy-streams@7.0.0
	$(PYTHON) -m venv $(@D)/python
	$(@D)/python/bin/pip install -q --disable-pip-version-check --no-compile 'httpcore[asyncio,http2]==1.0.9' 'pytest>=8,<10' \
		'psycopg[binary]==3.3.11' psycopg-pool==3.3.4 psycopg2-binary==2.9.13 asyncpg==0.32.0 'sqlalchemy[asyncio]==2.1.10'
	touch $@
