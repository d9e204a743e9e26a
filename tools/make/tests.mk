## Tests

# No list of packages or tests is kept here: tools/make/select finds them in the source. Finding none is an error.
select = $(or $(shell GO=$(GO) tools/make/select $(1)),$(error tools/make/select $(1) has found nothing))

# $(call named,PATTERN) are the arguments of go test for the tests whose whole name matches, wherever they are.
named = -run '^$(1)$$' $(call select,declaring '$(1)')

# $(call test-marked,MARK,VARIABLES,FLAGS) runs the tests below a line "//make:MARK", one package after the other.
test-marked = $(foreach found,$(call select,marked $(1)),$(2) $(GO) test $(subst :, -run ',$(found))' -count=1 $(3)$(newline))
define newline


endef

# The race detector looks at everything but arithmetic, which shares nothing and gets ten times slower under it, and the inside of
# bbolt, whose pages it would check byte by byte.
RACE := -race $(foreach p,golang.org/x/crypto crypto/internal/fips140 github.com/cloudflare/circl go.etcd.io/bbolt,-gcflags='$(p)/...=-race=false')
# Since Go 1.27, those packages would allocate without telling the detector, which then reports reused memory as a race.
race test-raft test-packages test-race-nodes: export GOEXPERIMENT := nosizespecializedmalloc

# JOBS suites run at once, each with PARALLEL tests. Large tests also wait for one of cores + 1 places on the machine.
CORES    := $(shell nproc)
JOBS     ?= 3
PARALLEL ?= $(shell echo $$(( $(CORES) < 6 ? $(CORES) + 1 : 6 )))

# The tests of nodes mostly wait, and would leave the processors idle at the end of a run. So they come first, then the longest suites.
REST := test-nodes test-packages test-daemons test-console test-deb test-explore test-sequential test-raft test-race-nodes

# Each suite keeps the events of "go test -json" in RESULTS. With -exec, no result comes from Go's cache.
RESULTS := bin/test-results
GO_TEST  = bin/gotestsum --jsonfile $(RESULTS)/$@.json --format-hide-empty-pkg --hide-summary all --raw-command -- \
	$(GO) test -json -vet=off -count=1 -exec '"$(CURDIR)/bin/testrun" exec' -parallel $(PARALLEL) -timeout 70m

test-rest: deps-test build ## what test-all adds to test; ONLY or EXCEPT name suites, such as test-nodes
	$(if $(filter-out $(REST),$(ONLY) $(EXCEPT)),$(error There is no suite $(filter-out $(REST),$(ONLY) $(EXCEPT)). Choose from: $(REST)))
	+@$(call run-suites,$(or $(filter-out $(EXCEPT),$(or $(ONLY),$(REST))),$(error ONLY and EXCEPT leave no suite)))

run-suites = results='$(patsubst %,$(RESULTS)/%.json,$(1))'; rm -f $$results; \
	$(MAKE) --no-print-directory -s -k -j$(JOBS) $(1); status=$$?; \
	bin/testrun report $$results || status=1; \
	bin/gotestsum --format none --hide-summary skipped --raw-command -- cat $$results && exit $$status

test-short $(REST): test-tools
test-tools: bin/gotestsum
	@mkdir -p $(RESULTS)
	@$(GO) build -buildvcs=false -o bin/testrun ./tools/testrun
bin/gotestsum:
	GOBIN="$(CURDIR)/bin" .ci/retry $(GO) install gotest.tools/gotestsum@v1.13.0

# Memory for time. Not for the daemons, whose tests measure their memory.
build vet staticcheck race test-short $(filter-out test-daemons,$(REST)): export GOGC := 400

# Tokens and Raft logs in memory save a tenth of the time. Containers often have a /dev/shm that is too small, or runs no programs.
SHM := $(shell findmnt -bno AVAIL,OPTIONS /dev/shm 2>/dev/null | awk '$$1 > 4e9 && !/noexec/ { print "/dev/shm"; exit }')
race stress test-short $(filter-out test-deb,$(REST)): export TMPDIR := $(or $(TMPDIR),$(SHM),/tmp)

# Here and in test-packages, the packages that are named first take longest. Linking the test programs takes as long as
# running them, so the project's own tools wait for test-all. Many tests wait, so more programs run than there are cores.
test-short:
	$(GO_TEST) -short -p $$(($(CORES) + 3)) ./hsm ./cmd/keyferry ./cluster ./node ./webconf $$($(GO) list -find ./... | grep -v /tools/)

# These have a suite of their own. Only make race runs the packages below cmd/keyferry and webconf/internal with the race detector.
DAEMONS  := ./cmd/keyferry/...
CONSOLE  := ./webconf ./webconf/internal/...
NODES    := ./node
EXPLORER := ./tools/explore/...
DEBS     := ./tools/packaging/...
RAFT     := ./cluster
SUITES   := $(DAEMONS) $(CONSOLE) $(NODES) $(EXPLORER) $(DEBS) $(RAFT)

test-daemons:
	$(GO_TEST) $(DAEMONS)

test-console:
	$(GO_TEST) $(CONSOLE)

test-nodes:
	$(GO_TEST) $(NODES)

test-explore: build
	KEYFERRY_PROGRAM='$(abspath $(BIN))' $(GO_TEST) $(EXPLORER)

test-deb:
	$(GO_TEST) $(DEBS)

# make race leaves out the test files with the constraint "!race", so their packages must compile without them.
test-raft:
	$(GO) test $(RACE) -vet=off -c -o /dev/null $(call select,without-race)
	$(GO_TEST) $(RACE) $(RAFT)

# The other packages meet the race detector if they or their tests start goroutines. Otherwise it would only make them slow.
test-packages:
	$(GO_TEST) $(RACE) ./hsm $(call select,concurrent $(SUITES))

test-sequential:
	$(GO_TEST) $(call select,sequential $(SUITES)) $(call select,without-race)

# The race detector makes whole nodes too slow for all of their tests; make race does that. The marked ones cover packages by hand,
# automatic synchronization, a lost majority and a restart.
test-race-nodes:
	$(GO_TEST) $(RACE) $(subst :, -run ',$(call select,marked race $(NODES)))'

short: deps-short ## the tests of make test and the small ones of tools/, without a report, and with the results in Go's cache
	$(GO) test -short ./...

PACKAGES ?= ./cmd/keyferry ./node ./webconf $$($(GO) list ./... | grep -v /bench$$)
race: deps-test ## all tests but the explorer, or those of PACKAGES, with the race detector
	$(GO) test $(RACE) -vet=off -parallel $(PARALLEL) -timeout 3h $(PACKAGES)

stress: deps-test build ## all tests, or those of PACKAGES, with too many at once for the machine
	KEYFERRY_PLACES=1000 KEYFERRY_PROGRAM='$(abspath $(BIN))' $(GO) test -vet=off -count=1 -p 2 -parallel $$((2 * $(CORES))) -timeout 3h $(PACKAGES)

guides: deps-demo $(if $(PROGRAM),,build) ## follow the guides on real daemons, and compare the output that they show; UPDATE=1 writes it; GUIDE names some; PROGRAM is another keyferry
	@.ci/install iproute2 jq curl default-jdk-headless nginx-light libengine-pkcs11-openssl osslsigncode rsyslog rsyslog-gnutls libnss3-tools pcscd vsmartcard-vpcd
	KEYFERRY_PROGRAM=$(abspath $(or $(PROGRAM),$(BIN))) KEYFERRY_GUIDES='$(GUIDE)' \
		$(GO) test -vet=off -run '^TestGuides$$' -count=1 -v -parallel $(PARALLEL) -timeout 1h ./tools/guiderun $(if $(UPDATE),-update)

crash: deps-test ## every fault at every write of a node (docs/writes.md): some 160, and a kill at each step of a change to smart cards; in 12 minutes. PLACE tries one place only
	KEYFERRY_WRITES=$(or $(PLACE),all) $(GO) test -run '^Test(Writes|KilledWhileChangingToCards)$$' -count=1 -v -timeout 2h ./cmd/keyferry

OLD_DIR   = $(CURDIR)/bin/old/$(OLD)
BUILD_OLD = GO=$(GO) .ci/build-commit '$(OLD)' '$(OLD_DIR)'

upgrade-test: deps-test ## upgrade three real nodes from the program of commit OLD to this one, one after the other, while its PKCS#11 client signs; in 4 minutes
	$(BUILD_OLD)
	KEYFERRY_OLD='$(OLD_DIR)/keyferry' KEYFERRY_OLD_CLIENT='$(OLD_DIR)' \
		$(GO) test -run '^TestUpgrade$$' -count=1 -v -timeout 20m ./cmd/keyferry
