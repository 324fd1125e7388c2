## Client libraries, examples and the web page
# These tests need Node, Python or the programs of Redis.

# How many jobs "make client-test RUN=queues" runs, with which libraries (such as sidekiq,bullmq-16), and on which stores.
JOBS ?= 10000
QUEUES ?= all
STORES ?= ringd,redis

# The Python that tests and packs the client library. Debian installs httptools and hatchling for this one.
export PYTHON ?= /usr/bin/python3
SDK_PYTHON = PYTHONPATH=sdk:sdk/python $(PYTHON)

NPM_CI := npm ci --ignore-scripts --no-audit --no-fund
BUILD_TYPESCRIPT := (cd sdk/typescript && $(NPM_CI) && npm run build)

.PHONY: client-test

client-test: ## programs in other languages against real members: the parts redis, openapi, sdk and examples; needs Node 26 and .ci/install
	$(call run-parts,redis openapi sdk examples)

#: only build the programs that the tests in sdk/conformance run
client-test.build = $(BUILD) && $(BUILD_TYPESCRIPT) && $(GO) build -o .testbin/sdk-member ./sdk/conformance/testdata/member
#: the libraries for Python and TypeScript, and their packages (PYTHON, ARGS="-k NAME")
client-test.sdk = $(client-test.build) && (cd sdk/typescript && npm run lint) && \
	$(SDK_PYTHON) -m unittest discover -s sdk/conformance -t sdk $(ARGS)
#: the libraries against a ledger for five minutes, directly and behind proxies, while members are killed, paused and replaced (ARGS=--naive must fail)
client-test.ledger = $(client-test.build) && $(SDK_PYTHON) -m conformance.ledger $(ARGS)
#: the examples of docs/languages.md, examples/shop and examples/node; needs python3-httptools, python3-pytest and nginx
client-test.examples = $(BUILD) && $(BUILD_TYPESCRIPT) && \
	node --test examples/languages/languages.test.js && \
	$(PYTHON) -B examples/shop/test/shop_test.py && \
	RINGD_PROGRAM=bin/ringd PYTHONPATH=sdk/python:examples/shop $(PYTHON) -B -m pytest -q -p no:cacheprovider -p ringd.pytest_plugin examples/shop/test/unit_test.py && \
	cd examples/node && $(NPM_CI) && npm test
#: generate a client from /v1/openapi.json, and use it
client-test.openapi = $(BUILD) && cd examples/openapi && $(NPM_CI) && npm test
#: the web page and a feed in a browser (SCREENSHOTS=DIR keeps pictures); needs Chromium and nginx
client-test.page = $(BUILD) && cd internal/monitor/web/browsertest && $(NPM_CI) && npm test
#: real libraries through the Redis port; needs redis-tools and python3-django-redis
client-test.redis = $(BUILD) && cd internal/front/redis/libraries && $(NPM_CI) && GO=$(GO) ./run.sh
#: five job queues while servers are killed (JOBS, QUEUES, STORES, ARGS=-kills=false); needs ruby-sidekiq, python3-celery, python3-rq and redis-server
client-test.queues = $(BUILD) && cd internal/front/redis/libraries && { npm ls >/dev/null 2>&1 || $(NPM_CI); } && \
	cd queues && $(GO) test -vet=off -timeout 1h -jobs $(JOBS) -queues $(QUEUES) -stores $(STORES) $(ARGS)
#: a million random commands to three members and to redis-server, with equal replies (SEED)
client-test.differential = $(GO) test ./tests/integration/differential -v -count=1 -timeout 0 -run '^TestCluster$$' -commands 500000 -seed $(SEED)
