# Hangar. `make run` starts it, `make test` tests it, `make help` lists the rest.
SHELL := bash

GO       ?= go
BIN      := bin
TOOLS    := $(CURDIR)/.tools/bin
DATA     ?= ./data
HOST_OS  := $(shell uname -s)
MODULES  := . client tests bench
VERSION  ?= $(shell deploy/packages/describe.sh)
LDFLAGS  := -s -w -X main.version=$(VERSION)
LINT     := $(TOOLS)/golangci-lint
LINT_VERSION := v2.15.0
LINT_MODULE  := github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(LINT_VERSION)
GOVULNCHECK_VERSION := v1.10.0
# One way to compile for binaries, tests and lint, so that each package is compiled
# once. The race detector needs the other one.
export CGO_ENABLED := 0
# The compiler needs less CPU time if it collects its garbage less often. Its output is the same.
export GOFLAGS := '-toolexec=env GOGC=400' $(GOFLAGS) -trimpath
# Tests find there what tests/clients.sh fetched.
export PATH := $(TOOLS):$(PATH)
SAY      = @printf '\033[1m==> %s\033[0m\n'
SERVERS  := ./services/standalone/cmd/hangar ./services/gateway/cmd/gateway ./services/meta/cmd/meta \
	./services/blocks/cmd/blocks ./services/admin/cmd/admin

.DEFAULT_GOAL := help
.PHONY: $(shell sed -nE 's/^([a-z][a-z0-9-]*):.*/\1/p' Makefile)

##@ Build and run
help: ## list the targets
	@awk -F ':.*## ' '/^##@/ {printf "%s%s\n", n++ ? "\n" : "", substr($$0, 5)} /^[a-z0-9-]+:.*## / {printf "  make %-18s %s\n", $$1, $$2}' Makefile

build: ## build all binaries into bin/ (static)
	$(SAY) "Building bin/ (the first time takes a few minutes)"
	@mkdir -p $(BIN)
	@$(GO) build -ldflags '$(LDFLAGS)' -o $(BIN)/ $(SERVERS) ./services/gateway/cmd/floor

run: ## build bin/hangar, start it on ./data, print how to use it
	$(SAY) "Building bin/hangar (the first time takes a few minutes)"
	@$(GO) build -ldflags '$(LDFLAGS)' -o $(BIN)/ ./services/standalone/cmd/hangar
	@exec $(BIN)/hangar server --data $(DATA)

clean: $(if $(filter yes,$(DATA_TOO)),compose-command) ## remove build output; with DATA_TOO=yes also the containers' data and secrets
	@if [ "$(DATA_TOO)" = yes ]; then $(CLUSTER) delete; fi
	rm -rf $(BIN)

##@ Run a cluster of containers
COMPOSE_DIR := deploy/compose
IMAGES      := $(BIN)/images
DOCKER_ARCH  = $(shell docker version --format '{{.Server.Arch}}')
# With Go installed, the binaries are compiled here, and no image registry is needed.
PREBUILT    ?= $(if $(shell command -v $(GO)),yes,no)
CLUSTER      = BIN=$(BIN) PREBUILT=$(PREBUILT) $(COMPOSE_DIR)/cluster.sh

compose-prepare:
	@$(if $(filter yes,$(PREBUILT)),$(MAKE) --no-print-directory compose-images)

up: compose-prepare ## start or update the Compose cluster, one zone at a time; SCALE=4 gateways, META=4 or BLOCKS=5 storage nodes, OBSERVE=yes adds monitoring, APPLY=hangar.yaml creates buckets and keys
	@$(CLUSTER) up

restore-control: compose-prepare ## after NATS lost its data, or an upgrade to accounts: rebuild the control state of the containers from the newest copy
	@$(CLUSTER) restore-control

# Stopping needs only the command line.
compose-command:
	@$(if $(filter yes,$(PREBUILT)),$(GO) build -ldflags '$(LDFLAGS)' -o $(BIN)/ ./services/standalone/cmd/hangar)

down: compose-command ## stop the cluster of containers; its data stays
	@$(CLUSTER) stop

compose-images: build
	$(SAY) "Binaries for the images"
	@mkdir -p $(IMAGES)/data
	@GOOS=linux GOARCH=$(DOCKER_ARCH) $(GO) build -ldflags '$(LDFLAGS)' -o $(IMAGES)/bin/ $(SERVERS)

##@ Test
# The runner (tests/runner) shows progress and ends with one summary. It takes suites as
# MODULE:PATTERN,FLAG and, after --, flags for all suites. RUNNER_FLAGS='-slowest 20' lists slow tests.
RUNNER := $(TOOLS)/runner
TEST    = $(RUNNER) $(RUNNER_FLAGS)
# The quick targets keep their temporary files in memory. SCRATCH= puts them on the disk, as all
# other targets do.
SCRATCH ?= $(wildcard /dev/shm)
QUICK   = $(TEST) -scratch=$(SCRATCH)
# Go's test cache does not know which binaries a test starts. make vet does the vetting.
FRESH  := -- -vet=off -count=1
# A long suite fails if this machine cannot run one of its tests.
LONG_SUITES := test-long drills simulation lifetime consistency upgrades durability simulation-bites consistency-bites \
	race-faults clients-test trace-test compose-test observe-test
$(LONG_SUITES): override RUNNER_FLAGS += -allowed-skips tests/long-skips

comma    := ,
commas    = $(subst $() ,$(comma),$(strip $(1)))
# SEEDS, or a random range of SEED_COUNT seeds.
seed_range = $(or $(SEEDS),$(HANGAR_TEST_SEEDS),$(shell first=$$((RANDOM * 32768 + RANDOM)); echo $$first-$$((first + $(SEED_COUNT) - 1))))

PRODUCT := ./... ./client/... ./bench/...
# Most tests wait much of the time, so more of them run at once than there are cores.
UNIT   := .:$(call commas,$(PRODUCT)),./tests/tidy,./tests/runner,./tests/internal/...,./tests/compatibility,-p=4,-parallel=4
SIMULATION := tests:./simulation/...
DEPLOY := tests/observability:./... tests/kubernetes:./... deploy/images:./...
SYSTEM_PACKAGES := e2e geo drills features install upgrade copies lifetime scale stores harness
# The consistency tests run alone: their clusters under load would starve any test beside them.
SYSTEM := tests:./consistency/...,-parallel=4 tests:$(call commas,$(SYSTEM_PACKAGES:%=./%/...)),-p=2,-parallel=4
FAULTS := tests:./consistency/...,./drills/...,./upgrade,./copies
# The system tests of make test: S3 and K2V with Go clients, killed nodes, and stored data of releases.
CORE_FILES := $(addprefix tests/,e2e/sdk_test.go e2e/k2vclient_test.go e2e/cluster_test.go e2e/durability_test.go upgrade/stored_test.go)
CORE        = ^($(shell grep -ho '^func Test[A-Za-z0-9_]*' $(CORE_FILES) | cut -c6- | paste -sd'|' -))$$
# Unit tests that skip in make test unless a message broker or a file system's tools are installed.
WITH_PROGRAMS := .:./services/admin/internal/notify/target,./internal/freespace
# The storage engines, some of whose tests need a real file system.
ON_DISK := ./shared/disk/... ./shared/blocks/segment/... ./services/blocks/internal/store ./services/meta/internal/journal \
	./services/meta/internal/table ./services/gateway/internal/floor ./internal/blockdev ./internal/pagecache \
	./internal/atomicfile ./internal/freespace ./internal/osfile ./internal/test/tmpfs

runner:
	@$(GO) build -o $(RUNNER) ./tests/runner

# Downloads and compilation overlap.
test-tools:
	@$(MAKE) --no-print-directory -j2 clients build released runner

unit: runner ## the quick loop: unit tests; unchanged packages are not run again
	@$(QUICK) $(UNIT) -- -vet=off -short

ifeq ($(HOST_OS),Linux)
test: build runner ## unit tests, then real processes with Go clients; needs only Go, make and git
	@$(QUICK) $(UNIT) 'tests:./e2e,./upgrade,-p=1,-parallel=2,-run=$(CORE)' $(FRESH) -short -timeout=20m
else
test: runner
	@$(TEST) $(UNIT) $(FRESH) -short -timeout=20m
	@echo 'Skipped on $(HOST_OS): the tests with real processes, which need Linux.'
endif

test-full: test-tools ## the suites that make test leaves out: the simulated cluster, foreign clients, the browser, faults, drills and upgrades
	@$(QUICK) $(WITH_PROGRAMS) $(SIMULATION) $(DEPLOY) $(SYSTEM) $(FRESH) -short -timeout=40m '-skip=$(CORE)'

test-disk: runner ## the unit tests of the storage engines, on a real file system
	@$(TEST) .:$(call commas,$(ON_DISK)) $(FRESH) -short -p=4 -parallel=4 -timeout=20m

ALL_SUITES = SYSTEM_PACKAGES='$(SYSTEM_PACKAGES)' FUZZ_TARGETS='$(ALL_FUZZ_TARGETS)' PEERS='$(PEERS)' exec tests/all.sh
test-all: export HANGAR_TEST_ALL_CLIENTS := yes
test-all: ## every long suite that has not passed on this source tree, one at a time; takes many hours, and resumes after Ctrl-C; ONLY=PATTERN selects suites
	@$(ALL_SUITES) run '$(value ONLY)'

test-status: ## list which long suites have passed on this source tree, and which this machine cannot run
	@$(ALL_SUITES) status '$(value ONLY)'

ROUNDS ?= 5
COUNT  ?= 1
LOAD   ?= 1
SUITES ?= UNIT SYSTEM
test-long: test-tools ## the long forms with fresh seeds, without Docker or further clients; SUITES=SYSTEM for one half, PACKAGE=geo for one directory of tests/
	@HANGAR_LONG=1 $(TEST) $(if $(PACKAGE),$(call commas,tests:./$(PACKAGE)/... -p=2 -parallel=4),$(foreach s,$(SUITES),$($(s)))) $(FRESH) -timeout=4h

stress: test-tools ## repeat tests in shuffled order under CPU load, and print failure rates; ROUNDS=20 COUNT=5 SUITES=UNIT LOAD=2 RUN=TestName
	@$(QUICK) -rounds $(ROUNDS) -load $(LOAD) $(foreach s,$(SUITES),$($(s))) $(FRESH) -count=$(COUNT) -short -timeout=40m $(if $(RUN),'-run=$(RUN)')

# With the race detector the tests are bound by CPU time, so each package runs one at a time.
directories    = $(patsubst $(CURDIR)/%,./%,$(shell $(GO) list -e -f '{{.Dir}}' $(1)))
RACE_IN_MEMORY = $(filter-out $(call directories,$(ON_DISK)),$(call directories,$(PRODUCT)))
race: runner ## unit tests with the race detector
	$(SAY) "Unit tests with the race detector"
	@export CGO_ENABLED=1 GORACE=atexit_sleep_ms=0; failed=0; \
		$(TEST) .:$(call commas,$(ON_DISK)) $(FRESH) -race -short -p=2 -parallel=1 -timeout=20m || failed=1; \
		$(QUICK) .:$(call commas,$(RACE_IN_MEMORY)) $(FRESH) -race -short -p=2 -parallel=1 -timeout=20m || failed=1; \
		exit $$failed

RACE_QUICK := ./internal/... ./shared/wire/... ./shared/runtime/... ./services/gateway/... ./services/standalone
race-quick: runner ## the short form of race: the general libraries, RPC, the gateway and a whole server
	@CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 $(QUICK) .:$(call commas,$(RACE_QUICK)) $(FRESH) -race -short -p=2 -parallel=1 -timeout=20m

# The harness reports the races of the processes that it starts. Other commands write to report.PID.
RACE_BIN := $(abspath $(BIN)/race)
race-faults: runner released ## the short fault tests against servers built with the race detector; RUN=PATTERN selects tests
	$(SAY) "Binaries with the race detector"
	@mkdir -p $(RACE_BIN) && rm -f $(RACE_BIN)/report.*
	@CGO_ENABLED=1 $(GO) build -race -ldflags '$(LDFLAGS)' -o $(RACE_BIN)/ $(SERVERS)
	@export HANGAR_TEST_BIN=$(RACE_BIN) GORACE='atexit_sleep_ms=0 log_path=$(RACE_BIN)/report'; failed=0; \
		$(QUICK) $(FAULTS),./geo,./lifetime $(FRESH) -short -p=2 -parallel=1 -timeout=2h $(if $(RUN),'-run=$(RUN)') || failed=1; \
		! cat $(RACE_BIN)/report.* 2>/dev/null && exit $$failed

FUZZTIME ?= 1m
# Each has the form FILE:NAME.
ALL_FUZZ_TARGETS = $(sort $(subst :func ,:,$(shell grep -roE --include='*_test.go' '^func Fuzz[A-Za-z0-9_]*' client internal services shared)))
FUZZ_TARGETS     = $(shell printf '%s\n' $(ALL_FUZZ_TARGETS) | grep -E '$(or $(RUN),.)')
# It uses RELEASE_GO, because Go 1.26 can report the end of FUZZTIME as a failure (go.dev/issue/75804).
# It limits minimization, because a worker can otherwise spend a whole minute on one new input.
fuzz: ## run every fuzz target for FUZZTIME; RUN=PATTERN selects targets by file or name
	@failed=; for target in $(FUZZ_TARGETS); do \
		dir=$${target%/*} name=$${target#*:}; \
		echo "$$name in $$dir"; \
		GOTOOLCHAIN=$(RELEASE_GO) $(GO) test -vet=off ./$$dir -run '^$$' -fuzz "^$$name$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 200ms || failed+=" $$target"; \
	done; \
	[ -z "$$failed" ] || { echo "Failed:$$failed"; exit 1; }

##@ Test one area
e2e: runner build clients ## real processes and real clients, also in zones that are far apart
	@$(TEST) tests:./e2e/...,./geo $(FRESH) -parallel=3 -timeout=20m

faults: runner build released ## consistency, durability, disaster drills and upgrades in their short form
	@$(TEST) $(FAULTS) $(FRESH) -timeout=20m

drills: runner build ## disasters: lost folders, old backups, corrupt files (long form)
	@HANGAR_LONG=1 $(TEST) tests:./drills/... $(FRESH) -timeout=1h

simulation: SEED_COUNT ?= 500
simulation: runner build ## the whole cluster under faults in simulated time, with 500 fresh seeds or SEEDS=1-500
	@export HANGAR_LONG=1 HANGAR_TEST_SEEDS=$(seed_range); echo "Seeds $$HANGAR_TEST_SEEDS"; $(QUICK) $(SIMULATION) $(FRESH) -timeout=8h

lifetime: SEED_COUNT ?= 30
lifetime: runner build released ## years of one store in accelerated time, with 30 fresh seeds or SEEDS=1-30; needs root
	@HANGAR_LONG=1 HANGAR_TEST_SEEDS=$(seed_range) $(QUICK) tests:./lifetime $(FRESH) -parallel=3 -timeout=4h

consistency: runner build ## linearizability under faults (long form), then make upgrades; HANGAR_SEED=… and HANGAR_LENGTH=… repeat a run
	@HANGAR_LONG=1 $(TEST) tests:./consistency $(FRESH) -timeout=2h \
		'-run=TestFaults|TestRegressions|TestEventsOfTwoAdmins|TestFence$$|EncryptionUnderFaults|TestAWitnessUnderFaults'
	@$(MAKE) --no-print-directory upgrades

upgrades: export HANGAR_TEST_REQUIRE_RELEASED := yes
upgrades: export HANGAR_LONG := 1
upgrades: runner build released ## rolling upgrades and rollbacks beside the previous release, and the stored data of all releases
	@$(TEST) tests:./upgrade $(FRESH) -timeout=30m

durability: runner build ## ten thousand objects survive the loss of nodes, zones and disks
	@HANGAR_LONG=1 $(TEST) tests:./consistency $(FRESH) -timeout=75m -run=TestDurability

simulation-bites: runner ## check that the simulation fails when a rule is switched off
	@$(QUICK) tests:./simulation $(FRESH) -tags=mutations -timeout=1h -run=TestMutations

MUTANTS := $(CURDIR)/$(BIN)/mutations
consistency-bites: runner ## check that the consistency tests fail when a rule of the protocol is switched off
	$(SAY) "Binaries with a rule switched off"
	@mkdir -p $(MUTANTS)
	@$(GO) build -tags mutations -ldflags '$(LDFLAGS)' -o $(MUTANTS)/ $(SERVERS)
	@HANGAR_MUTANTS=$(MUTANTS) $(TEST) tests:./consistency $(FRESH) -timeout=1h '-run=TestBites|TestFenceBites|TestBehindBites'

CLIENTS := AWSCLI|MC|Boto3|Rclone|Restic|Duplicity|S3cmd|MinioGo|Python|Java|Page|Uppy|Proxies|MinIOReplicates|ImportBesideReplication|OpenTofu|Ansible
clients-test: export HANGAR_TEST_ALL_CLIENTS := yes
clients-test: runner build clients ## all real clients, also those too large for make test-full (installs 3 GB of them)
	@$(TEST) tests:./e2e $(FRESH) -timeout=40m '-run=$(CLIENTS)'

compose-test: runner compose-images clients released ## the cluster of containers with a zone lost, gateways added and restarted, NATS emptied; containers that join; compose files of MinIO; Testcontainers
	@GO=$(GO) VERSION=test OUT=$(BIN)/test-images deploy/images/build.sh $(DOCKER_ARCH)
	@docker load -q -i $(BIN)/test-images/hangar-minio-image-test-$(DOCKER_ARCH).tar
	@docker load -q -i $(BIN)/test-images/hangar-image-test-$(DOCKER_ARCH).tar
	@GO=$(GO) tests/clients/mc/install.sh all
	$(SAY) "Containers"
	@HANGAR_IMAGES_TAG=test $(TEST) tests:./compose $(FRESH) -tags=compose -timeout=90m '-run=TestDeployment|TestJoin|TestMinIOFiles|TestTestcontainers'

compose-quick: runner build ## the short form of compose-test, on a Docker engine of its own; needs root, dockerd, Compose and HAProxy
	@mkdir -p $(IMAGES)/bin $(IMAGES)/data
	@cp --remove-destination $(addprefix $(BIN)/,$(notdir $(SERVERS))) $(IMAGES)/bin/
	@$(TEST) tests:./compose $(FRESH) -tags=compose -timeout=15m -run=TestQuick

# Built without the libc of this machine: they become images FROM scratch.
JAEGER := $(TOOLS)/jaeger
$(JAEGER): tests/jaeger/go.mod
	$(SAY) "Building Jaeger (once; some minutes)"
	@mkdir -p $(TOOLS)
	@cd tests/jaeger && GOWORK=off $(GO) build -ldflags '-s -w' -o $@ github.com/jaegertracing/jaeger/cmd/jaeger

PROMETHEUS := $(TOOLS)/prometheus-3
$(PROMETHEUS): tests/prometheus/go.mod
	$(SAY) "Building Prometheus (once; some minutes)"
	@mkdir -p $(TOOLS)
	@cd tests/prometheus && GOWORK=off $(GO) build -ldflags '-s -w' -tags remove_all_sd,enable_dns_sd -o $@ github.com/prometheus/prometheus/cmd/prometheus

COLLECTOR := $(TOOLS)/collector
$(COLLECTOR): tests/collector/go.mod tests/collector/main.go
	$(SAY) "Building the OpenTelemetry collector (once; some minutes)"
	@mkdir -p $(TOOLS)
	@cd tests/collector && GOWORK=off $(GO) build -ldflags '-s -w' -o $@ .

observe-test: runner compose-images $(JAEGER) $(COLLECTOR) $(PROMETHEUS) ## the cluster of containers watched as shipped: traces in Jaeger, every panel and alert in Prometheus
	$(SAY) "Containers, observed"
	@JAEGER_BIN=$(JAEGER) COLLECTOR_BIN=$(COLLECTOR) PROMETHEUS_BIN=$(PROMETHEUS) $(TEST) tests:./compose $(FRESH) -tags=compose -timeout=20m -run=TestObserved

trace-test: runner build $(JAEGER) $(COLLECTOR) ## one request is one trace, as a real trace backend (Jaeger) shows it, also through the collector
	$(SAY) "Traces in Jaeger"
	@JAEGER_BIN=$(JAEGER) COLLECTOR_BIN=$(COLLECTOR) $(TEST) tests:./e2e $(FRESH) -run='TestJaeger|TestCollector'

kubernetes-test: build clients ## the Helm chart on the cluster in KUBECONFIG; its nodes get the images by PUSH=REGISTRY or IMPORT='kind load image-archive'
	$(SAY) "Kubernetes"
	@GO=$(GO) PUSH='$(PUSH)' IMPORT='$(IMPORT)' tests/helm/run.sh '-run=$(or $(RUN),TestSingle|TestCluster|TestRollback|TestGuide)'

EMULATED ?= windows arm64 armv7
emulator-test: build ## the Windows build under Wine, and the ARM builds under qemu-user: upload, kill, restart, back up, restore; EMULATED=windows for one only
	$(SAY) "Emulators (some minutes for each platform the first time)"
	@GO=$(GO) tests/platforms/run.sh $(EMULATED)

packages-test: ## the Debian package in a Debian of its own: installed, used, upgraded, removed; and go install from git; needs root, debootstrap, rclone
	@$(MAKE) --no-print-directory packages PROCESSORS=$$(dpkg --print-architecture | sed s/armhf/armv7/)
	@GO=$(GO) tests/packages/test.sh
	$(SAY) "Hangar from git"
	@cd tests && HANGAR_LONG=1 $(GO) test -count=1 -timeout=1h -v ./install

publish-test: ## publish the last commit to a local registry, and store a file with the pulled container and Compose cluster; needs root, dockerd, Compose 2, helm and docker-registry
	@$(MAKE) --no-print-directory release BIN=$(BIN)/publish-test REGISTRY=localhost:5000/Owner/Hangar RELEASE_GO=local PROCESSORS=$$($(GO) env GOARCH)
	@unshare --net tests/publish/test.sh $(BIN)/publish-test

##@ Tools for tests
clients: ## fetch the missing clients of the tests into .tools
	$(SAY) "Clients that the tests use"
	@tests/clients.sh

released: ## build the previous release from the history, for upgrade tests
	@GO=$(GO) tests/released.sh

COMPOSE_V2 := $(CURDIR)/.tools/docker/cli-plugins/docker-compose
$(COMPOSE_V2): tests/dockercompose/go.mod
	$(SAY) "Building Docker Compose (once; some minutes)"
	@cd tests/dockercompose && GOWORK=off $(GO) build -ldflags '-s -w' -o $@ github.com/docker/compose/v2/cmd

compose-v2: $(COMPOSE_V2) ## build Docker Compose 2 into .tools, where only 1.29 is installed
	@echo 'To use it:  export DOCKER_CONFIG=$(CURDIR)/.tools/docker'

##@ Check the code
check: fmt vet cross-vet lint tidy race ## everything that must be green before a commit

fmt: ## check the formatting
	$(SAY) "Format"
	@out=$$(gofmt -l $(MODULES) | grep -v "^\.tools/"); if [ -n "$$out" ]; then echo "not formatted:"; echo "$$out"; exit 1; fi

vet: ## run go vet
	$(SAY) "Vet"
	@set -e; for m in $(MODULES); do (cd $$m && $(GO) vet ./...); done

CROSS_TARGETS ?= darwin/arm64,darwin/amd64,windows/amd64,freebsd/amd64
cross-vet: ## run the checks of go vet for macOS, Windows and FreeBSD; CROSS_TARGETS=windows/amd64 for one only
	$(SAY) "Vet for $(CROSS_TARGETS)"
	@cd tests/crossvet && export GOWORK=off && $(GO) test -vet=off . && $(GO) build -o $(TOOLS)/crossvet .
	@$(TOOLS)/crossvet -targets $(CROSS_TARGETS) $(foreach m,$(MODULES),./$(m)/...)

lint: $(LINT) ## lint Go, Python, JavaScript and shell files that came after the first release
	$(SAY) "Lint"
	@.ci/lint

$(LINT):
	$(SAY) "Building golangci-lint $(LINT_VERSION) (once; a few minutes)"
	@GOBIN=$(TOOLS) $(GO) install $(LINT_MODULE)

lint-download: ## download the linters, without building golangci-lint
	@.ci/linters/install.sh
	@out=$$($(GO) install -n $(LINT_MODULE) 2>&1) || { tail <<<"$$out"; exit 1; }

vulnerabilities: ## look for known vulnerabilities in the code that a release calls; VULNDB=URL for a mirror of the database
	@GOTOOLCHAIN=$(RELEASE_GO) $(GO) run golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK_VERSION) $(if $(VULNDB),-db $(VULNDB)) ./... ./client/...

tidy: ## check go.mod files and the rules for imports
	$(SAY) "Tidy"
	@set -e; export GOWORK=off $(FROM_HERE); for m in $(MODULES); do (cd $$m && $(GO) mod tidy -diff >/dev/null || { echo "$$m: go.mod is not tidy: run GOWORK=off go mod tidy there"; exit 1; }); done
	@cd tests && $(GO) test -count=1 ./tidy/...

# What git needs to find Hangar's modules in this very checkout.
FROM_HERE = GOPRIVATE=hangar.example GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0='url.$(shell tests/origin.sh).insteadOf' GIT_CONFIG_VALUE_0=https://hangar.example/hangar

pin: ## after a committed change of client/: let go.mod name that commit
	@export GOWORK=off $(FROM_HERE); $(GO) get hangar.example/hangar.git/client@$$(git log -1 --format=%H -- client) && $(GO) mod tidy

proto: ## generate the Go code of the .proto files; needs protoc
	@command -v protoc >/dev/null || { echo 'Install protoc, for example with: apt-get install protobuf-compiler'; exit 1; }
	@$(GO) build -o $(TOOLS)/ google.golang.org/protobuf/cmd/protoc-gen-go
	@$(GO) generate -run protoc ./shared/...

##@ Documentation
pictures: build ## take the screenshots in docs/images from a running cluster; needs Chromium
	$(SAY) "Screenshots"
	@cd tests && HANGAR_PICTURES=$(CURDIR)/docs/images $(GO) test -vet=off -count=1 ./pictures

##@ Benchmark
bench: build ## speed, compared with the baseline: the same HTTP edge without storage
	@$(GO) run ./bench/cmd/bench -bin $(BIN) $(ARGS)

bench-cluster: build ## speed of separate processes beside one, with one copy and three
	@$(GO) run ./bench/cmd/bench -bin $(BIN) -servers Hangar $(ARGS)

# Other stores, each as its own authors pinned what it needs: the modules are built
# where they lie, with their go.mod.
PEERS             ?= $(CURDIR)/.tools/peers
MINIO_VERSION     := v0.0.0-20260212201848-7aac2a2c5b7c
SEAWEEDFS_VERSION := v0.0.0-20261109003541-7506e5f91cd6
GARAGE_VERSION    := 2.5.0
WARP_VERSION      := v1.3.1
peer = mkdir -p $(PEERS) && module=$(1)@$(2) && export GOWORK=off && $(GO) mod download $$module && \
	cd "$$($(GO) list -m -f '{{.Dir}}' $$module)" && $(GO) build -ldflags '-s -w' -o $@ ./$(3)

$(PEERS)/minio:
	$(SAY) "Building MinIO (once; some minutes)"
	@$(call peer,github.com/minio/minio,$(MINIO_VERSION),)

$(PEERS)/weed:
	$(SAY) "Building SeaweedFS (once; some minutes)"
	@$(call peer,github.com/seaweedfs/seaweedfs,$(SEAWEEDFS_VERSION),weed)

$(PEERS)/warp:
	$(SAY) "Building MinIO's benchmark tool warp (once; a minute)"
	@$(call peer,github.com/minio/warp,$(WARP_VERSION),)

$(PEERS)/garage:
	$(SAY) "Building Garage $(GARAGE_VERSION) (once; a quarter of an hour)"
	@command -v cargo >/dev/null || { echo 'Garage is built with cargo: install Rust (https://rustup.rs).'; exit 1; }
	@cargo install garage --version $(GARAGE_VERSION) --locked --root $(PEERS)/cargo
	@mv $(PEERS)/cargo/bin/garage $@ && rm -r $(PEERS)/cargo

peers: $(PEERS)/minio $(PEERS)/weed $(PEERS)/garage $(PEERS)/warp

bench-peers: build peers ## speed beside Garage, MinIO and SeaweedFS, which it builds first (needs Rust); ARGS=-faults: while a node is down
	@$(GO) run ./bench/cmd/bench -bin $(BIN) -peers $(PEERS) $(ARGS)

bench-report: build ## all tables of docs/performance.md and bench/README.md, in 90 minutes with ARGS='-turn 3s'; needs `make peers`, or PEERS=DIR
	@$(GO) build -o $(BIN)/ ./services/meta/cmd/fill
	@$(GO) run ./bench/cmd/bench -bin $(BIN) -peers $(PEERS) -report -write docs/performance.md,bench/README.md $(ARGS)

bench-polls: build ## K2V polls: wake-up latency, and the cost of ten thousand waiting polls
	@$(GO) run ./bench/cmd/bench -bin $(BIN) -polls $(ARGS)

bench-geo: build ## requests between three zones, in round trips; needs root
	@cd tests && $(GO) test -count=1 -run '^$$' -bench 'Requests|Items|CutOff' -benchtime 15x -timeout 20m ./geo

bench-homes: build ## uploads between three sites on slow links; needs root
	@cd tests && $(GO) test -count=1 -run '^$$' -bench BenchmarkHomes -benchtime 1x -timeout 20m ./geo

##@ Package
NFPM         := $(TOOLS)/nfpm
NFPM_VERSION := v2.48.0
NFPM_MODULE  := github.com/goreleaser/nfpm/v2/cmd/nfpm@$(NFPM_VERSION)
SBOM_MODULE  := github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0
# Each version of Go compiles different bytes. Go downloads this one if another is installed.
RELEASE_GO   := go1.27.3
PROCESSORS   ?= amd64 arm64 armv7
SYSTEMS      ?= linux $(if $(filter file,$(origin PROCESSORS)),darwin windows freebsd)
$(NFPM):
	$(SAY) "Building nfpm $(NFPM_VERSION) (once; a minute or two)"
	@GOBIN=$(TOOLS) $(GO) install $(NFPM_MODULE)

packages: $(if $(filter linux,$(SYSTEMS)),$(NFPM)) ## build packages and archives for all platforms in bin/packages; PROCESSORS=amd64 for one Linux only, SYSTEMS=darwin for another system
	$(SAY) "Packages (some minutes for each platform the first time)"
	@GO=$(GO) NFPM=$(NFPM) VERSION='$(PACKAGE_VERSION)' OUT=$(BIN)/packages SYSTEMS='$(SYSTEMS)' deploy/packages/build.sh $(PROCESSORS)

images: ## container images and the Helm chart in bin/packages; PUSH=registry.example.org/hangar sends them there; PROCESSORS=amd64 builds for one only
	@! docker info >/dev/null 2>&1 || $(MAKE) --no-print-directory compose-images
	$(SAY) "Container images (some minutes for each processor the first time)"
	@GO=$(GO) VERSION='$(PACKAGE_VERSION)' OUT=$(BIN)/packages PUSH='$(PUSH)' deploy/images/build.sh $(filter-out armv7,$(PROCESSORS))

release-test: clients released ## make test and test-full with the version of Go that builds releases
	@GOTOOLCHAIN=$(RELEASE_GO) $(MAKE) --no-print-directory test test-full

release: ## build a reproducible release in bin/release: archives, packages, images, chart, Compose files, SBOMs and checksums; REGISTRY=HOST/PATH for make publish; PROCESSORS and SYSTEMS as for packages
	$(SAY) "Release (some minutes for each platform the first time)"
	@GO=$(GO) GOTOOLCHAIN=$(RELEASE_GO) NFPM_MODULE=$(NFPM_MODULE) SBOM_MODULE=$(SBOM_MODULE) \
		VERSION='$(PACKAGE_VERSION)' SYSTEMS='$(SYSTEMS)' REGISTRY='$(REGISTRY)' BIN=$(BIN) deploy/release.sh $(PROCESSORS)

publish: ## push the images and the chart of bin/release to the REGISTRY of make release, with the credentials of docker login
	@GOWORK=off $(GO) run -C deploy/images . -publish '$(abspath $(BIN))/release' -push '$(REGISTRY)'
