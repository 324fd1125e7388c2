## Linters
# "make lint" runs all of these.

LINT := $(GO) tool -modfile=tools/lint/go.mod

# The modules with Go code besides this one.
MODULES := bench deploy tools/lint internal/front/redis/libraries

# The commit of the last release, whose programs and members have to work with this tree.
RELEASED := 24cee29e

.PHONY: lint-root lint-tags lint-python compat $(addprefix lint-,$(MODULES))

lint-root:
	@echo "gofumpt -l ."; files=$$($(LINT) gofumpt -l .) || exit 1; \
	if [ -n "$$files" ]; then echo "not formatted (gofumpt -w FILE does it):"; echo "$$files"; exit 1; fi
	$(GO) vet -tags nightly ./...
	$(LINT) staticcheck -tags nightly ./...
	$(GO) mod tidy -diff
	$(GO) mod verify

$(addprefix lint-,$(MODULES)): lint-%:
	cd $* && $(GO) vet ./... && $(GO) mod tidy -diff
	staticcheck=$$($(LINT) -n staticcheck) && cd $* && "$$staticcheck" ./...

# The files that need a build tag. Those for other systems are compiled by "make dist".
lint-tags:
	$(GO) vet -tags clockshift ./internal/base/clock
	$(LINT) staticcheck -tags clockshift ./internal/base/clock
	CGO_ENABLED=1 $(GO) vet ./internal/base/memory
	staticcheck=$$($(LINT) -n staticcheck) && CGO_ENABLED=1 "$$staticcheck" -tests=false ./internal/base/memory
	staticcheck=$$($(LINT) -n staticcheck) && cd deploy && $(GO) vet -tags box ./... && "$$staticcheck" -tags box ./...

lint-python:
	@command -v flake8 >/dev/null && command -v mypy >/dev/null || { echo "apt-get install flake8 mypy python3-typeshed python3-pytest"; exit 1; }
	flake8 --config tools/lint/python.cfg $$(git ls-files '*.py')
	mypy --config-file tools/lint/python.cfg $$(git ls-files '*.py')

compat: ## check that the protocol and the Go packages of the last release are kept (docs/packages.md)
	@git cat-file -e $(RELEASED) || { echo "this clone lacks the last release: git fetch --unshallow brings it"; exit 1; }
	release=$$(mktemp -d) && trap 'rm -rf "$$release"' EXIT && git archive $(RELEASED) | tar -x -C "$$release" && \
	$(BUF) breaking --against "$$release" && \
	$(GO) run -C tools/lint ./compatible "$$release" "$(CURDIR)"
