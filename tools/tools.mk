# Programs for tests that are not part of the product, in a Go module of their own. The top Makefile includes this file.

# An engine with Ollama's OpenAI API, for actors/engine. llm-d-inference-sim v0.3.0 would be the better one, but the module
# proxy does not serve it; with a binary of it at hand, `make simulator-test SIMULATOR=PATH`.
bin/outside-engine: tools/outside-engine/main.go tools/go.mod tools/go.sum
	@echo "outside-engine: building, about a minute the first time"
	@mkdir -p bin
	@go -C tools build -p $(or $(JOBS),2) -o ../$@ ./outside-engine

# The OTLP receiver of the OpenTelemetry collector, for cmd/autoglm/collector_test.go.
bin/collector: tools/collector/main.go tools/collector/go.mod tools/collector/go.sum
	@echo "collector: building, about a minute the first time"
	@mkdir -p bin
	@go -C tools/collector build -p $(or $(JOBS),2) -o ../../$@ .

# The simulator listens on every address, so it gets a network with nothing but loopback.
.PHONY: simulator-test
simulator-test: ## test the HTTP engine against llm-d-inference-sim; needs SIMULATOR=PATH and unshare
	@test -x "$(SIMULATOR)" || { echo "simulator-test: name a binary of llm-d-inference-sim v0.3.0: SIMULATOR=PATH"; exit 1; }
	@mkdir -p bin && go test -tags simulator -c -o bin/infer-simulator.test ./actors/engine
	@AUTOGLM_SIMULATOR="$(abspath $(SIMULATOR))" unshare -n sh -c 'ip link set lo up && bin/infer-simulator.test -test.run Simulator -test.v'

# Linters, in the version that .golangci.yml is for. Their build takes two minutes of processor time, the first run three.
GOLANGCI := v2.15.0
bin/golangci-lint-$(GOLANGCI):
	@echo "golangci-lint: building, some minutes the first time"
	@GOBIN=$(CURDIR)/bin go install -p $(or $(JOBS),2) github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI) && mv bin/golangci-lint $@

# golangci-lint's --new-from-rev would need the history, which a checkout may lack: tools/lint knows the findings of that commit.
.PHONY: lint lint-web lint-width
lint: bin/golangci-lint-$(GOLANGCI) lint-web lint-width ## linters, on what changed since commit 0d7d581, and on the dashboard
	@$< run --issues-exit-code 0 --output.json.path stdout ./actors/... ./cluster/... ./node/... ./persistence/... ./cmd/autoglm/... | go -C tools run ./lint $(CURDIR)/tools/lint/0d7d581.txt

# Lines that commit f3a007b already had are exempt: tools/width/f3a007b.txt has their hashes.
lint-width: ## new and changed lines: comments have at most 100 columns, code 140
	@go -C tools test ./lint ./width ./changed
	@go -C tools run ./width $(CURDIR) $(CURDIR)/tools/width/f3a007b.txt

# The dashboard has no build step: npm only has its type checker, its linter, and the driver of its browser tests.
WEB := node/web
$(WEB)/node_modules/.installed: $(WEB)/package.json $(WEB)/package-lock.json $(WEB)/.npmrc
	@echo "npm: installing what $(WEB)/package-lock.json names"
	@cd $(WEB) && npm ci --silent && touch node_modules/.installed

lint-web:
	@if command -v npm >/dev/null; then $(MAKE) -s --no-print-directory $(WEB)/node_modules/.installed && cd $(WEB) && npx tsc -p . && npx eslint . && node --test --test-reporter=dot browser/functions.test.js browser/administration.test.js browser/catalogues.test.js browser/table.test.js; \
		else echo "npm is not installed: the dashboard is not checked"; fi
