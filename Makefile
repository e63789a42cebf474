# Everything a reader needs, by name. `make help` lists it.

.DEFAULT_GOAL := help
SHELL := /bin/bash
CONFIGURATION := .ci/swift-format.json
PRODUCTS = $(shell .ci/build release --show-bin-path)
RELEASE = $(PRODUCTS)/waggle
TESTS = "$(shell .ci/build debug --show-bin-path)/wagglePackageTests.xctest" --testing-library swift-testing

# The architecture of `make deb` and `make dist`; an amd64 machine can also build for arm64.
NATIVE := $(shell dpkg --print-architecture 2> /dev/null)
ARCH := $(NATIVE)

# The seconds each fuzz target runs.
SECONDS_PER_TARGET ?= 60

# The one suite that `make test` builds and runs, such as Overlay for Tests/OverlayTests; all quick ones by default.
SUITE :=

# A regular expression for the names of the tests to run in a suite, under a sanitizer or in `make steady`, or of benchmarks.
FILTER ?= .

# How often `make steady` runs a test.
TIMES ?= 20

# The queries of a soak, and the sandboxes of a scale run.
QUESTIONS ?= 10000000
SANDBOXES ?= 1000

# How often members of a cluster are killed.
CYCLES ?= 2000

# How often whole daemons that manage a swarm are killed.
KILLS ?= 2000

# The daemons of a gossip cluster on one machine.
DAEMONS ?= 50

# The commit whose managers an upgrade begins with; by default the previous release.
FROM ?=

# The scenarios of `make test-stacks` and `make test-machine`; all by default.
SCENARIOS ?=

# What is simulated: gossip, tables or all.
PART ?= all

# Cells of Lifeguard's grid that a simulation holds the rules against; the whole grid has 432.
CELLS ?= 24

# With the thread sanitizer Swift 6.3.1 makes of swift-collections' BasicContainers what its own check of the
# intermediate code refuses. What comes of it runs.
WITHOUT_VERIFIER := -Xswiftc -Xfrontend -Xswiftc -disable-llvm-verify

.PHONY: help run demo deb dist test test-all search-release check-release pending test-peers test-release test-machine test-image test-stacks test-upgrade test-churn steady bench soak cluster-soak managers-soak scale ring simulator simulate mutations fuzz asan tsan format lint build dependencies clean

##@ Build and run

build: dependencies ## build the release executable
	@.ci/executable release

deb: dependencies ## build a Debian package, .build-deb/waggle_VERSION_ARCH.deb; ARCH=arm64 cross-builds, as root
	@.ci/install deb
ifeq ($(ARCH),$(NATIVE))
	@waggle=$$(.ci/executable release) && .ci/deb/build .build .build-deb "$$waggle"
else ifeq ($(NATIVE) $(ARCH),amd64 arm64)
	@.ci/install cross
	@waggle=$$(.ci/cross/build) && .ci/portable "$$waggle" && .ci/deb/build .build-arm64 .build-deb "$$waggle"
else
	@echo "waggle: this machine cannot build for '$(ARCH)'; leave ARCH out, or use ARCH=arm64 on amd64" >&2; exit 2
endif

dist: deb ## build the package, an archive for other distributions, and their checksums, in .build-dist
	@.ci/dist/build .build-deb/waggle_*_$(ARCH).deb .build-dist

run: dependencies ## start a daemon, show names resolving, and keep running
	@waggle=$$(.ci/executable quick) && WAGGLE_BIN=$$waggle exec fixtures/demo/run

demo: dependencies ## show the docker command driving a swarm with real containers; as root
	@.ci/install peers
	@waggle=$$(.ci/executable quick) && WAGGLE_BIN=$$waggle exec fixtures/demo/swarm

dependencies: ## install the Debian packages that building needs (apt, as root)
	@.ci/install

clean: ## remove everything that was built
	rm -rf .build .build-*

help: ## list these targets
	@sed -nE 's/^##@ (.*)/\n\1/p; s/^([a-z-]+):.*## /  \1\t/p' $(MAKEFILE_LIST) | expand -t 18

##@ Test

test: dependencies ## build and run the quick tests; SUITE=Overlay builds and runs one suite
	@.ci/tests $(if $(SUITE),suite '$(SUITE)' '$(FILTER)',quick)

test-all: dependencies ## the quick tests, the simulators and the suites with sockets, with all seeds
	@.ci/tests all

search-release: dependencies ## the checks that find most faults, to run until they are clean: churn, all seeds, distance; as root
	@.ci/tests search

check-release: dependencies ## what a release needs beyond .ci/run, the guests last; it goes on where it has stopped; as root
	@.ci/tests proof && .ci/tests machine

pending: ## list the checks of check-release that have not passed on these sources
	@.ci/tests pending

test-peers: dependencies ## tests with real processes, and with serf, memberlist, dockerd, podman and other resolvers
	@.ci/tests peers

test-release: dependencies ## tests of the optimised executable and its package: counts, floods, scale
	@.ci/tests release

test-machine: dependencies ## install the package and the archive on Debian 13 guests and run SCENARIOS there; as root
	@.ci/tests machine $(SCENARIOS)

test-image: dependencies ## build the Dockerfile on locally made base images, and run two daemons from it; as root
	@.ci/tests image

test-stacks: dependencies ## run Traefik, nginx, etcd, dnsmasq, Prometheus, PostgreSQL, Compose, docker-py's tests and a browser on two nodes; as root
	@.ci/tests stacks $(SCENARIOS)

test-upgrade: dependencies ## upgrade the managers of a swarm from the commit FROM while users write; report what was lost; as root
	@.ci/tests $(if $(FROM),upgrade-from,upgrade)

test-churn: dependencies ## let four nodes meet mixed faults for MINUTES=20 while a user changes their swarm; SEED repeats a run; as root
	@.ci/tests churn

steady: dependencies ## run the quick tests and those with sockets, or those that match FILTER, TIMES times beside four busy loops
	@.ci/tests steady '$(FILTER)' $(TIMES)

mutations: dependencies ## put known mistakes into copies of Raft and TableSync; report whether SEEDS=2000 find them
	@.ci/tests mutations

fuzz: dependencies ## run every fuzz target for SECONDS_PER_TARGET seconds
	@SECONDS_PER_TARGET=$(SECONDS_PER_TARGET) .ci/fuzz

asan: dependencies ## run the tests under the address sanitizer
	WAGGLE_SUITE="unit quick full $$WAGGLE_WITH" LSAN_OPTIONS=suppressions="$(CURDIR)/.ci/lsan-suppressions" \
		swift test --build-system native --disable-xctest --no-parallel --sanitize=address --scratch-path .build-asan --filter '$(FILTER)'

tsan: dependencies ## run the tests under the thread sanitizer
	WAGGLE_SUITE="unit quick full $$WAGGLE_WITH" TSAN_OPTIONS=suppressions="$(CURDIR)/.ci/tsan-suppressions" \
		swift test --build-system native --disable-xctest --no-parallel --sanitize=thread --scratch-path .build-tsan \
		$(WITHOUT_VERIFIER) --filter '$(FILTER)'

##@ Measure

bench: dependencies ## measure Waggle beside the programs it replaces; FILTER chooses benchmarks by name
	@.ci/tests bench '$(FILTER)'

soak: build ## send a daemon as many queries as QUESTIONS; report the replies and its memory
	WAGGLE_WITH=release WAGGLE_SUITE=Release .ci/build debug --build-tests
	WAGGLE_BIN="$(RELEASE)" WAGGLE_SOAK_QUESTIONS=$(QUESTIONS) nice -n 19 \
		$(TESTS) --filter '^ReleaseTests\.SoakTests'

cluster-soak: build ## kill three managers in processes of their own CYCLES times while clients write; report what was lost
	WAGGLE_WITH=peers .ci/build release --product KeyValueService
	WAGGLE_WITH=peers WAGGLE_SUITE=Cluster .ci/build debug --product wagglePackageTests
	WAGGLE_KEY_VALUE_BIN="$(PRODUCTS)/KeyValueService" WAGGLE_CLUSTER_CYCLES=$(CYCLES) nice -n 10 \
		$(TESTS) --filter '^ClusterTests\.KillTests'

managers-soak: build ## kill whole daemons that manage a swarm KILLS times while users change it; as root
	@nice -n 10 fixtures/docker/soak.py "$(RELEASE)" $(KILLS)

scale: build ## serve SANDBOXES in as many namespaces from one daemon; report what that costs
	@/usr/bin/python3 fixtures/node/scale.py "$(RELEASE)" $(SANDBOXES) 30

ring: build ## start DAEMONS nodes as one gossip cluster in a namespace; report what they cost idle
	@/usr/bin/python3 fixtures/node/ring.py "$(RELEASE)" $(DAEMONS) 60

simulator: dependencies ## build the program waggle-simulate, and print its path
	@.ci/build release --product waggle-simulate >&2 && echo "$(PRODUCTS)/waggle-simulate"

simulate: simulator ## compare gossip protocols in virtual time; PART=gossip or tables, CELLS=432
	@SIMULATOR="$(PRODUCTS)/waggle-simulate" CELLS=$(CELLS) PART=$(PART) .ci/simulate

##@ Style

format: ## rewrite the sources in the house format
	swift format -i --configuration $(CONFIGURATION) -r Sources Tests

lint: ## check the format and the scripts without changing anything
	swift format lint --strict --configuration $(CONFIGURATION) -r Sources Tests
	shellcheck --external-sources --source-path=SCRIPTDIR .ci/build .ci/cross/build .ci/cross/toolchain .ci/unpack .ci/dist/* .ci/executable .ci/fuzz-replay .ci/lint-python .ci/portable .ci/run .ci/tools fixtures/differential/observe \
		$$(find Tests/Scripts -type f \( -name '*.sh' -o ! -name '*.*' \) ! -name Dockerfile -exec grep -L '^#!.*python' {} +)
	.ci/lint-python
