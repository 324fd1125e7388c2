## Linters

LINT := $(GO) tool -modfile=tools/lint/go.mod

# The modules with Go code besides this one.
MODULES := bench deploy tools/lint internal/front/redis/libraries

# The commit of the last release, whose programs and members have to work with this tree.
RELEASED := 24cee29e

.PHONY: lint

lint: ## gofumpt, go vet, staticcheck and go.mod tidy in all modules, the promises of docs/packages.md, flake8, mypy, Biome and tsc
	$(call run-parts,format root modules tags compat python page)

#: gofumpt
lint.format = files=$$($(LINT) gofumpt -l .) || exit 1; \
	if [ -n "$$files" ]; then echo "not formatted (gofumpt -w FILE does it):"; echo "$$files"; exit 1; fi
#: go vet, staticcheck and go.mod of this module
lint.root = $(GO) vet -tags nightly ./... && $(LINT) staticcheck -tags nightly ./... && $(GO) mod tidy -diff && $(GO) mod verify
#: the same in the other modules
lint.modules = staticcheck=$$($(LINT) -n staticcheck) || exit 1; failed=0; \
	for module in $(MODULES); do \
		(echo $$module && cd $$module && $(GO) vet ./... && $(GO) mod tidy -diff && "$$staticcheck" ./...) || failed=1; \
	done; exit $$failed
# Files for other systems are compiled by "make dist".
#: the files that need a build tag
lint.tags = staticcheck=$$($(LINT) -n staticcheck) && \
	$(GO) vet -tags clockshift ./internal/base/clock && \
	"$$staticcheck" -tags clockshift ./internal/base/clock && \
	CGO_ENABLED=1 $(GO) vet ./internal/base/memory && \
	CGO_ENABLED=1 "$$staticcheck" -tests=false ./internal/base/memory && \
	cd deploy && $(GO) vet -tags box ./... && "$$staticcheck" -tags box ./...
#: check that the protocol and the Go packages of the last release are kept
lint.compat = \
	git cat-file -e $(RELEASED) || { echo "this clone lacks the last release: git fetch --unshallow brings it"; exit 1; }; \
	release=$$(mktemp -d) && trap 'rm -rf "$$release"' EXIT && \
	git archive $(RELEASED) | tar -x -C "$$release" && \
	$(BUF) breaking --against "$$release" && \
	$(GO) run -C tools/lint ./compatible "$$release" "$(CURDIR)"
#: flake8 and mypy
lint.python = \
	command -v flake8 >/dev/null && command -v mypy >/dev/null || { echo "apt-get install flake8 mypy python3-typeshed python3-pytest"; exit 1; }; \
	flake8 --config tools/lint/python.cfg $$(git ls-files '*.py') && \
	mypy --config-file tools/lint/python.cfg $$(git ls-files '*.py')
#: Biome and tsc for the scripts of the web page; needs Node and npm
lint.page = cd internal/monitor/web/browsertest && $(NPM_CI) && npm run lint
