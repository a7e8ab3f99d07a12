# Open-AutoGLM. The two commands: make run, make test. Everything they need beyond Go,
# gcc, g++ and make (and for the tests node, npm, chromium, postgresql, etcd, redis and rabbitmq) they get themselves.
.DEFAULT_GOAL := help
.PHONY: search-bench
.PHONY: help build run test test-quick check npm python-sdks quality bench peers peers-tables replay recover chaos brokers brokers-bench compat neighbours soak mutation settings fuzz clean

GO_SOURCES := $(shell find cmd actors cluster persistence node -name '*.go' -not -path 'cmd/glm-worker/*') go.mod go.sum
JOBS ?= 2
VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo dev)

include cmd/glm-worker/build.mk
include tools/tools.mk
include tools/dist/dist.mk

help: ## this list
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/:.*## /\t/' | expand -t 12

build: bin/autoglm bin/glm-worker ## bin/autoglm and bin/glm-worker; the first build takes six minutes or more on two cores

bin/autoglm: $(GO_SOURCES) $(wildcard cmd/autoglm/demo/*.jsonl) $(shell find node/web/assets -type f) $(wildcard $(addprefix cmd/glm-worker/model/,*.go *.gguf *.txt))
	@echo "autoglm: building; the first build compiles its dependencies and takes several minutes"
	@mkdir -p bin
	@go build -p $(JOBS) -ldflags '-s -w -X main.version=$(VERSION)' -o $@ ./cmd/autoglm

run: build ## start three nodes, kill one while tasks run, show that each task was answered once
	@bin/autoglm demo --nodes 3 --out results.jsonl

test: check ## the whole test suite

BASE ?= $(shell git merge-base HEAD '@{upstream}' 2>/dev/null || echo HEAD)
test-quick: ## short tests of the packages that changed since BASE (the upstream branch) and of their importers; no servers or browsers
	@set -e; files=$$(git diff --name-only --no-renames '$(BASE)' -- && git ls-files --others --exclude-standard); \
		all=$$(echo "$$files" | go -C tools run ./changed $(CURDIR)); \
		plain=$$(echo "$$all" | grep -v -e /openaitest -e ^./cmd/glm-worker || true); \
		worker=$$(echo "$$all" | grep ^./cmd/glm-worker || true); \
		test -n "$$plain$$worker" || echo "test-quick: no package has changed since $(BASE); set BASE=COMMIT, or run make test"; \
		export TEST_QUICK=1; \
		test -z "$$plain" || go test -short -p $(JOBS) $$plain; \
		test -z "$$worker" || $(GLM_ENV) go test -short -p $(JOBS) $$worker

check: build bin/outside-engine bin/collector npm python-sdks lint dist-test ## format, linters, vet, layers, all tests: short ones with the race detector, long ones without
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo "not formatted: run gofmt -w on"; gofmt -l $$(git ls-files '*.go'); exit 1; }
	@echo "vet"; go vet -p $(JOBS) $(PLAIN) && $(GLM_ENV) go vet -p $(JOBS) ./cmd/glm-worker/...
	@echo "test: glm-worker"; $(GLM_ENV) go test -p $(JOBS) ./cmd/glm-worker/...
	@echo "test: OpenAI's clients"; go test -p $(JOBS) -timeout 20m $(OFFICIAL)
	@echo "test: all other packages with the race detector, and beside them long tests without it"
	@go test -p 1 -timeout 20m -run '$(LONG)' $(LONG_PACKAGES) & long=$$!; \
		go test -race -short -p $(JOBS) -timeout 20m $(PURE); race=$$?; wait $$long && exit $$race

chaos: build ## break a node and a cluster 40 times under load and judge what clients saw; a shorter one is in make test
	@AUTOGLM_CHAOS_ROUNDS=$${AUTOGLM_CHAOS_ROUNDS:-40} AUTOGLM_CHAOS_NET=$${AUTOGLM_CHAOS_NET-auto} AUTOGLM_CHAOS_DISKS=$${AUTOGLM_CHAOS_DISKS-auto} go test -count=1 -v -timeout 60m -run 'TestKillTheNode|TestChaos' ./cmd/autoglm

MODEL ?= HuggingFaceTB/SmolLM2-1.7B-Instruct
quality: build ## right answers, memory and time of a real MODEL (SmolLM2-1.7B), which is downloaded; the smallest models are in make test
	@AUTOGLM_QUALITY=$(MODEL) go test -count=1 -v -timeout 60m -run 'TestQuality' ./cmd/autoglm

.PHONY: turns quality-turns
turns: bin/autoglm ## three mock models on demand: 3,000 interleaved tasks against the best order, with kill -9 and interactive requests
	@python3 -B tools/measure/turns.py bin/autoglm $(ROUNDS)

MODELS ?= $(foreach size,135M 360M 1.7B,HuggingFaceTB/SmolLM2-$(size)-Instruct)
quality-turns: build ## a recipe with three real MODELS on demand, in memory for only the largest: resident memory and loads
	@python3 -B tools/measure/turns_real.py bin/autoglm $(MODELS)

SALES ?= ../shared/data/chinook-sales.csv
.PHONY: quality-report
quality-report: build ## a report on SALES (chinook-sales.csv) with a real MODEL; a script recomputes each of its numbers
	@python3 -B tools/measure/report.py bin/autoglm $(MODEL) $(SALES)

.PHONY: accuracy accuracy-model
ACCURACY = python3 -B tools/measure/accuracy.py bin/autoglm $(or $(DATA),../shared/data)
accuracy: build ## questions that table --accuracy saves with the published labels as the model; DATA=FOLDER has banking77-train.csv
	@$(ACCURACY)

accuracy-model: build ## time and agreement of table --accuracy beside a full run, for a real MODEL and 1,500 messages from DATA
	@$(ACCURACY) --model $(MODEL)

.PHONY: quality-matching
quality-matching: bin/autoglm ## pairwise F1 and questions of --merge-similar, with an engine that knows the truth; DATA=FOLDER has hospital.csv
	@python3 -B tools/measure/matching.py bin/autoglm $(or $(DATA),../shared/data) --seed $(or $(SEED),1) --embeddings '$(EMBEDDINGS)'

BROKERS_DIR ?= $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/autoglm/brokers
BROKERS_TEST = AUTOGLM_BROKERS='$(abspath $(BROKERS_DIR))' AUTOGLM_MESSAGES=$(or $(MESSAGES),5000) \
	go test -exec '$(CURDIR)/tools/brokers/isolate.sh' -count=1 -v -parallel 1 -timeout 120m
brokers: bin/autoglm ## install real Kafka, RocketMQ and RabbitMQ 4; MESSAGES (5000) with pauses, missing rights and kill -9; BROKER=kafka
	@tools/brokers/install.sh '$(BROKERS_DIR)'
	@$(BROKERS_TEST) -run '$(or $(SCENARIO),Test)/$(BROKER)' ./cmd/autoglm/internal/brokerstest
	@test -n '$(SCENARIO)' || $(BROKERS_TEST) -run 'TestEveryBroker/$(BROKER)' ./actors/feed/feedactor
	@test -n '$(SCENARIO)$(BROKER)' || $(BROKERS_TEST) -run TestServer ./actors/broker/client

brokers-bench: ## messages per second of sources and sinks, and of a plain loop with each broker's own client
	@go test -run '^$$' -bench 'BenchmarkBrokers/$(BROKER)' -benchtime 1x -count 3 -timeout 60m ./node

compat: build ## roll a cluster of commit 0d7d581 to this version under load, and one node back; builds both. make test opens that version's data
	@AUTOGLM_COMPAT=1 go test -count=1 -v -timeout 20m -run TestMixedWithReleased ./cmd/autoglm

neighbours: build ## what nine tenants notice of a tenth that takes all it can get; a shorter one is in make test
	@AUTOGLM_NEIGHBOURS=$${AUTOGLM_NEIGHBOURS:-60s} go test -count=1 -v -run TestNeighbours ./cmd/autoglm

soak: build ## three nodes under mixed load for SOAK (4h), below Prometheus with the alert rules: no alert (but those in SOAK_EXPECT), no leak; a minute of it is in make test
	@SOAK=$(or $(SOAK),4h) go test -count=1 -v -timeout 0 -run 'TestSoak$$' ./cmd/autoglm

mutation: build ## take a guard out of the product, break it, and see that the judge of chaos notices; minutes, root
	@AUTOGLM_MUTATION=1 go test -count=1 -v -timeout 30m -run 'TestEpochs|TestSyncs' ./cmd/autoglm/internal/mutant

settings: ## time until a change of a setting in etcd is active on three nodes, with etcd stopped, compacted and wiped; a shorter one is in make test
	@AUTOGLM_CHANGES=$${AUTOGLM_CHANGES:-100} go test -count=1 -v -timeout 60m -run TestTimeUntilSettingsAreActive ./node

search-bench: ## recall, time and memory of search; DATA=FOLDER has NAME-passages.jsonl and NAME-questions.jsonl
	@AUTOGLM_SEARCH_DATA=$(abspath $(DATA)) go test -run '^$$' -bench BenchmarkCollection -benchtime 1x ./node

.PHONY: grid-bench dashboard-tour
grid-bench: bin/autoglm npm ## time to open and to jump, and memory, of the dashboard's grid with GRID_ROWS (500000) rows in chromium
	@node $(WEB)/browser/grid.bench.js bin/autoglm "$$(command -v chromium)" $(or $(GRID_ROWS),500000)

dashboard-tour: npm ## do an analyst's whole job in chromium on the node at URL (with KEY), and save a picture of each step in SHOTS
	@test -n '$(URL)' -a -n '$(SHOTS)' || { echo "usage: make dashboard-tour URL=http://localhost:8080 SHOTS=FOLDER [KEY=…]"; exit 2; }
	@mkdir -p '$(SHOTS)' && cd $(WEB) && AUTOGLM_SCREENSHOTS=1 AUTOGLM_DASHBOARD='{"real": true, "urls": ["$(URL:/=)"], "key": "$(KEY)",'\
	'"shots": "$(abspath $(SHOTS))", "browser": "'"$$(command -v chromium)"'"}' \
		node --test --test-reporter=spec --test-name-pattern='the whole job' browser/workspace.test.js

bench: build ## what it does a second, on this machine; BENCH="--only drain" for one
	@bin/autoglm bench $(BENCH)

# The peers' benchmark gets 15 s for each drain instead of 90 s: asynq would use all of them in every round.
PEERS ?= ../shared/peers
peers: bin/autoglm peers-tables ## peers-tables, then compare with asynq and River (their benchmark is in PEERS), ROUNDS (5) times; BASELINE=PATH adds another autoglm binary
	@test -f $(PEERS)/main.go || { echo "peers: $(PEERS) has no benchmark for asynq and River: set PEERS=FOLDER"; exit 1; }
	@mkdir -p bin/peers && cp -f $(PEERS)/go.mod $(PEERS)/go.sum bin/peers && sed 's/90\*time.Second/15*time.Second/' $(PEERS)/main.go >bin/peers/main.go
	@go -C bin/peers build -o peers .
	@tools/measure/peers.py bin/autoglm bin/peers/peers --rounds $(or $(ROUNDS),5) $(if $(BASELINE),--baseline $(BASELINE))

peers-tables: bin/autoglm ## compare autoglm table with a plain aiohttp loop on ROWS (50000) rows, then run ten times as many
	@test -x bin/aiohttp/bin/pip || python3 -m venv bin/aiohttp
	@bin/aiohttp/bin/pip install --quiet --disable-pip-version-check aiohttp==3.14.5
	@bin/aiohttp/bin/python tools/measure/tables.py bin/autoglm --rows $(or $(ROWS),50000)

replay: ## run whole traces (from ../shared/data) through the dispatcher and print what its rules gain; make test runs excerpts
	@AUTOGLM_REPLAY_ROWS=10000 go test -count=1 -v -timeout 20m -run 'TestReplay' ./actors

recover: ## how long an engine that crashed, was slow or lied takes until it is as busy as before; three of them are in make test
	@AUTOGLM_RECOVER=all go test -count=1 -v -timeout 20m -run 'TestTimeToRecover' ./actors

FUZZ_TIME ?= 60s
fuzz: ## each fuzz test for FUZZ_TIME (60s); their seeds run in make test
	@for pkg in $$(go list ./... | grep -v /glm-worker/llama); do \
		for f in $$(go test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
			echo "$$pkg $$f"; go test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZ_TIME) $$pkg || exit 1; done; done

# OpenAI's npm client, for its test. Without npm that test says what is missing: a skip on one's own machine, an error in CI.
NPM := cmd/autoglm/internal/openaitest/npm
npm: ## packages for tests: OpenAI's npm client, and what checks the dashboard
	@if command -v npm >/dev/null; then $(MAKE) -s --no-print-directory $(NPM)/node_modules/.installed $(WEB)/node_modules/.installed; \
		else echo "npm is not installed: OpenAI's npm client and the dashboard will not be tested"; fi

$(NPM)/node_modules/.installed: $(NPM)/package.json $(NPM)/package-lock.json $(NPM)/.npmrc
	@echo "npm: installing what $(NPM)/package-lock.json names"
	@cd $(NPM) && npm ci --silent && touch node_modules/.installed

# Python libraries for tests. Without them those tests are skipped, or fail in CI.
python-sdks: ## packages for tests: the Python libraries of OpenAI and Z.ai, pandas, polars and pyarrow
	@if python3 -c 'import sys, ensurepip; sys.exit(sys.version_info < (3, 11))' 2>/dev/null; \
		then $(MAKE) -s --no-print-directory bin/python-sdks/.installed; \
		else echo "Python 3.11 with venv is not installed: OpenAI, Z.ai, polars and pyarrow will not be tested from Python"; fi

bin/python-sdks/.installed: cmd/autoglm/testdata/sdks/requirements.txt
	@echo "pip: installing what $< names"
	@python3 -m venv --clear $(@D) && $(@D)/bin/pip install --quiet --no-compile -r $< && touch $@

clean: ## remove what make built or installed; the Go build cache stays
	@rm -rf bin dist results.jsonl $(NPM)/node_modules $(WEB)/node_modules

# The tests with OpenAI's Go client, which takes 2.6 GB and some minutes to compile: only once, for vet and test alike, which is why
# they have the same flags, and never for the race detector.
OFFICIAL := ./node/openaitest ./cmd/autoglm/internal/openaitest

# Everything without C++ in it; the race detector would compile llama.cpp once more.
PLAIN = $(shell go list ./... | grep -v /cmd/glm-worker)
PURE = $(filter-out %/openaitest,$(PLAIN)) $(GLM_PURE)

# Tests that ask testing.Short start processes or repeat something hundreds of times. The race detector finds nothing more in those, and takes
# up to ten times as long: it runs with -short, and these tests run without it.
LONG_PACKAGES = $(addprefix ./,$(sort $(dir $(shell grep -rl --include='*_test.go' 'testing\.Short()' actors cluster cmd/autoglm node persistence | grep -v /openaitest/))))
LONG = ^($(shell awk '/^func /{f=$$2; sub(/[^A-Za-z0-9_].*/,"",f)} /testing\.Short\(\)|skipDeployRun\(t\)/ && f ~ /^Test/{print f}' $(addsuffix *_test.go,$(LONG_PACKAGES)) | sort -u | paste -sd'|'))$$
