## Client libraries, examples and the web page
# These targets need Node, Python or the programs of Redis.

# How many jobs "make queue-test" runs, with which libraries (such as sidekiq,bullmq-16), and on which stores.
JOBS ?= 10000
QUEUES ?= all
STORES ?= ringd,redis

# The Python that tests and packs the client library. Debian installs httpx and hatchling for this one.
export PYTHON ?= /usr/bin/python3
SDK_PYTHON = PYTHONPATH=sdk:sdk/python $(PYTHON)

.PHONY: sdk-typescript sdk-build sdk-test sdk-ledger example-test openapi-test page-test picture redis-test queue-test
.PHONY: redis-differential

sdk-typescript:
	cd sdk/typescript && npm ci --ignore-scripts --no-audit --no-fund && npm run build

sdk-build: build sdk-typescript
	$(GO) build -o .testbin/sdk-member ./sdk/conformance/testdata/member

sdk-test: sdk-build ## the libraries for Python and TypeScript, and their packages (PYTHON, ARGS="-k NAME"); needs Node 26 and .ci/install
	cd sdk/typescript && npm run lint
	$(SDK_PYTHON) -m unittest discover -s sdk/conformance -t sdk $(ARGS)

sdk-ledger: sdk-build ## the libraries against a ledger for five minutes, directly and behind proxies, while members are killed and paused (ARGS=--naive must fail)
	$(SDK_PYTHON) -m conformance.ledger $(ARGS)

example-test: build sdk-typescript ## the examples of docs/languages.md, examples/shop and examples/node; needs Node, npm, python3-httpx, python3-pytest and nginx
	node --test examples/languages/languages.test.js
	$(PYTHON) -B examples/shop/test/shop_test.py
	RINGD_PROGRAM=bin/ringd PYTHONPATH=sdk/python:examples/shop $(PYTHON) -B -m pytest -q -p no:cacheprovider -p ringd.pytest_plugin examples/shop/test/unit_test.py
	cd examples/node && npm ci --ignore-scripts --no-audit --no-fund && npm test

openapi-test: build ## generate a client from /v1/openapi.json, and use it; needs Node 26 and npm
	cd examples/openapi && npm ci --ignore-scripts --no-audit --no-fund && npm test

page-test: build ## the web page and a feed in a browser (SCREENSHOTS=DIR keeps pictures); needs Node, npm, Chromium and nginx
	cd internal/monitor/web/browsertest && npm ci --ignore-scripts --no-audit --no-fund && npm test

picture: build ## renew docs/page.png, the web page of a cluster with some traffic; needs Node, npm and Chromium
	cd internal/monitor/web/browsertest && npm ci --ignore-scripts --no-audit --no-fund && node picture.js "$(CURDIR)/docs/page.png"

redis-test: build ## real libraries through the Redis port; needs Node 26, npm, redis-tools and python3-django-redis
	cd internal/front/redis/libraries && npm ci --ignore-scripts --no-audit --no-fund && GO=$(GO) ./run.sh

queue-test: build ## five job queues while servers are killed (JOBS, QUEUES, STORES, ARGS=-kills=false); needs Node 26, npm, ruby-sidekiq, python3-celery, python3-rq and redis-server
	cd internal/front/redis/libraries && { npm ls >/dev/null 2>&1 || npm ci --ignore-scripts --no-audit --no-fund; }
	cd internal/front/redis/libraries/queues && $(GO) test -vet=off -timeout 1h -jobs $(JOBS) -queues $(QUEUES) -stores $(STORES) $(ARGS)

redis-differential: ## a million random commands to three members and to redis-server, with equal replies (SEED)
	$(GO) test ./tests/integration/differential -v -count=1 -timeout 0 -run '^TestCluster$$' -commands 500000 -seed $(SEED)
