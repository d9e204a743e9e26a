# Keyferry. The two commands to know: `make demo` and `make test`.
#
# Debian packages are installed only when something they bring is missing, with sudo where that is needed.

GO        ?= go
export GOFLAGS := -trimpath $(GOFLAGS) # everywhere, so that the program and the tests share what is compiled
BIN       := bin/keyferry
DIST      := dist
DEMO_DIR  ?= demo
PORT_BASE ?= 8440
VERSION    = $(shell packaging/version)

# Packages must name a maintainer. Unless you give one, it is the committer of the last commit.
COMMIT      = $(shell git --git-dir=.git log -1 --no-show-signature --format='$(1)' 2>/dev/null)
MAINTAINER ?= $(or $(call COMMIT,%cn <%ce>),Local build <$(shell id -un)@localhost>)

# What building and the demo need, and what make test and make test-all need on top of it.
BUILD_PKGS := gcc libc6-dev libp11-kit-dev
DEMO_PKGS := $(BUILD_PKGS) softhsm2 opensc openssl
SHORT_PKGS := $(DEMO_PKGS) acl git jose jq libjemalloc2 libnss3
TEST_PKGS := lintian shellcheck systemd curl iproute2 libssl-dev libnss3-tools gnutls-bin putty-tools libbcprov-java chromium-headless-shell fonts-inter default-jdk-headless swtpm pcscd vsmartcard-vpcd ykcs11 yubico-piv-tool libtpm2-pkcs11-1 dbus nginx-light libengine-pkcs11-openssl osslsigncode rsyslog rsyslog-gnutls openssh-server libnss-wrapper libarchive-tools 7zip zip zstd bzip2 xz-utils python3 python3-aiosmtpd prometheus-alertmanager prometheus optional:promtool haproxy p11-kit p11-kit-modules optional:opendnssec-enforcer-sqlite3

# The race detector looks at everything but arithmetic, which shares nothing and gets ten times slower under it, and the inside of
# bbolt, whose pages it would check byte by byte.
RACE := -race $(foreach p,golang.org/x/crypto crypto/internal/fips140 github.com/cloudflare/circl go.etcd.io/bbolt,-gcflags='$(p)/...=-race=false')
# Since Go 1.27, those packages would allocate without telling the detector, which then reports reused memory as a race.
race test-raft test-packages test-race-nodes: export GOEXPERIMENT := nosizespecializedmalloc

# A target's help follows "##" and its group.
GROUPS := Start Checks Long-runs Other-programs Release Generated-files Benchmarks
help:
	@for group in $(GROUPS); do \
		echo "$$group:" | tr - ' '; \
		awk -F ":.*## $$group: " '/^[a-z0-9-]+:/ && NF == 2 { printf "  make %-16s %s\n", $$1, $$2 }' Makefile; echo; \
	done

.PHONY: $(shell sed -nE 's/^([a-z0-9-]+):.*/\1/p' Makefile)

build: ## Start: build bin/keyferry with its HSM worker and PKCS#11 module, and for other machines bin/keyferry-client and bin/keyferry-pkcs11.so
	@test -e /usr/include/p11-kit-1/p11-kit/pkcs11.h || .ci/install $(BUILD_PKGS)
	GO=$(GO) packaging/build-program keyferry $(BIN) "-X main.built=$(VERSION)"
	CGO_ENABLED=0 GO=$(GO) packaging/build-program keyferry-client bin/keyferry-client "-X main.built=$(VERSION)"
	pkcs11/build bin/keyferry-node-pkcs11.so -DON_NODE
	pkcs11/build bin/keyferry-pkcs11.so

deb: deps-build ## Start: build the Debian packages and their checksums in dist/; outside a git checkout, give VERSION=v1.2.3
	GO=$(GO) $(GO) run -buildvcs=false ./tools/packaging deb $(VERSION) $(DIST)
deb release test-release: export MAINTAINER := $(MAINTAINER)

# A release has fixed compilers, so that anybody can build the same bytes. Zig compiles C for each processor and C library.
RELEASE       ?= release
RELEASE_GO    ?= go1.27.5
RELEASE_TOOLS ?= bin/release-tools
SYSTEMS       ?= bin/systems
REPOSITORY    ?= repository
release-tools:
	@.ci/conda $(RELEASE_TOOLS) zig=0.15.2 syft=1.44.0

release test-release check-release: export GOTOOLCHAIN := $(RELEASE_GO)
release test-release: export PATH := $(PATH):$(abspath $(RELEASE_TOOLS))/bin
release test-release: export VERSION = $(shell packaging/version v1.3.0)
release test-release: export SOURCE_DATE_EPOCH ?= $(or $(call COMMIT,%ct),$(shell stat -c %Y go.mod))
release test-release: export REVISION ?= $(call COMMIT,%H)
release: deps-build release-tools ## Release: build everything that users download in release/; KEY signs it with gpg; MAINTAINER="Name <address>"
	@packaging/release/evidence --check-key >/dev/null
	@mkdir -p bin
	GO=$(GO) packaging/release/advisories >bin/advisories
	GO=$(GO) $(GO) run -buildvcs=false ./tools/packaging release $(VERSION) $(RELEASE)
	packaging/release/images $(RELEASE)
	GO=$(GO) packaging/release/evidence $(RELEASE)
	@cat bin/advisories

repository: ## Release: add the packages of release/ to a signed apt and yum repository in repository/; needs KEY
	packaging/release/repository $(RELEASE) $(REPOSITORY)

test-release: deps-test release ## Release: the release on glibc 2.28, musl and arm64; its RPMs, images, signatures and repositories; a second build is identical
	@.ci/install musl qemu-user-static mmdebstrap debian-archive-keyring rpm skopeo
	@.ci/conda $(SYSTEMS) sysroot_linux-64=2.28 sysroot_linux-aarch64=2.28 nss=3.118
	KEYFERRY_RELEASE=$(abspath $(RELEASE)) KEYFERRY_SYSTEMS=$(abspath $(SYSTEMS)) $(GO) test -run '^TestRelease' -count=1 -v -timeout 2h ./tools/packaging

check-release: ## Release: all long tests with the Go of a release, and a table of their results; RUNS chooses some; EFFORT=quick shortens the random ones
	+@.ci/check-release $(RUNS)

demo: deps-demo build ## Start: run three nodes with SoftHSM2 on this machine, with example keys and backups; CARDS=1 adds software cards
	$(BIN) demo --story $(if $(CARDS),--cards) --dir $(DEMO_DIR) --port-base $(PORT_BASE) --ready $(DEMO_DIR)/ready.json

# JOBS suites run at once, each with PARALLEL tests. Large tests also wait for one of cores + 1 places on the machine.
CORES    := $(shell nproc)
JOBS     ?= 3
PARALLEL ?= $(shell echo $$(( $(CORES) < 6 ? $(CORES) + 1 : 6 )))

# The longest suites come first. Each keeps the events of "go test -json" in RESULTS. With -exec, no result comes from Go's cache.
REST    := test-packages test-daemons test-console test-nodes test-explore test-deb test-raft test-race-nodes test-sequential test-state
RESULTS := bin/test-results
GO_TEST  = bin/gotestsum --jsonfile $(RESULTS)/$@.json --format-hide-empty-pkg --hide-summary all --raw-command -- \
	$(GO) test -json -vet=off -count=1 -exec '"$(CURDIR)/bin/testrun" exec' -parallel $(PARALLEL) -timeout 70m

test: deps-short ## Start: the small tests, and the main jobs on real daemons and tokens; in 5 minutes
	+@$(call run-suites,test-short)

test-all: test ## Start: also all tests with clusters, a browser, other programs and the race detector; in 40 minutes
	@$(MAKE) --no-print-directory test-rest

test-rest: deps-test build ## Checks: what test-all adds to test; ONLY or EXCEPT name suites, such as test-nodes
	$(if $(filter-out $(REST),$(ONLY) $(EXCEPT)),$(error There is no suite $(filter-out $(REST),$(ONLY) $(EXCEPT)). Choose from: $(REST)))
	+@$(call run-suites,$(or $(filter-out $(EXCEPT),$(or $(ONLY),$(REST))),$(error ONLY and EXCEPT leave no suite)))

run-suites = results='$(patsubst %,$(RESULTS)/%.json,$(1))'; rm -f $$results; \
	$(MAKE) --no-print-directory -s -k -j$(JOBS) $(1); status=$$?; \
	bin/testrun report $$results || status=1; \
	bin/gotestsum --format none --hide-summary skipped --raw-command -- cat $$results && exit $$status

record-times: test-tools ## Generated-files: write the processor times of the last tests to .ci/times, which their report compares with
	bin/testrun record $(or $(wildcard $(RESULTS)/*.json),$(error There are no results: run make test-all first))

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

test-short:
	$(GO_TEST) -short -p $$(($(CORES) + 1)) ./hsm ./cluster/fsm ./cluster ./node ./cmd/keyferry ./webconf ./...

# The packages below cmd/keyferry are compiled for these tests anyway. `make race` runs theirs with the race detector.
test-daemons:
	$(GO_TEST) ./cmd/keyferry/...

test-console:
	$(GO_TEST) ./webconf ./webconf/internal/...

test-nodes:
	$(GO_TEST) ./node

test-explore: build
	KEYFERRY_PROGRAM='$(abspath $(BIN))' $(GO_TEST) ./tools/explore

test-deb:
	$(GO_TEST) ./tools/packaging

test-package: deps-test ## Release: more on the Debian package: a second build is identical, all of lintian, dpkg (as root, or with sudo), the demo from it and from go install
	KEYFERRY_PACKAGE=1 $(GO) test -count=1 -v -timeout 1h ./tools/packaging

# These packages start no goroutines, so the race detector would only make them slow.
SEQUENTIAL := cluster/reconcile/model syncpkg pki/pubkey node/backups/drills node/keys/keyforms node/hsms/libraries node/recovery \
	cluster/access node/coverage/explain api/openapi node/coverage/catalog webconf/guides \
	daemon/config daemon/configure daemon/preflight daemon/systemd tools/browsertest tools/commanddocs tools/doclinks tools/site tools/style tools/wording \
	pki/certs pki/keyfile pki/p11uri cluster/reconcile node/status/words internal/acl internal/retry internal/text api/httperr api/proxies
test-sequential:
	$(GO_TEST) $(SEQUENTIAL:%=./%)

# Nor does the state machine, whose tests are long enough for a suite of their own.
test-state:
	$(GO_TEST) ./cluster/fsm

# The state machine's tests are only compiled here: make race needs them without the files of the search.
test-raft:
	$(GO) test $(RACE) -vet=off -c -o /dev/null ./cluster/fsm
	$(GO_TEST) $(RACE) ./cluster

# The longest comes first.
test-packages:
	$(GO_TEST) $(RACE) ./hsm $$($(GO) list ./... | grep -v -e /cmd/keyferry/ -e /webconf/internal/ $(foreach p,hsm cluster cluster/fsm cmd/keyferry webconf node tools/packaging tools/explore $(SEQUENTIAL),-e '/keyferry/$(p)$$'))

# The race detector makes whole nodes too slow for all of their tests; `make race` does that. These few cover packages by hand,
# automatic synchronization, a lost majority and a restart.
RACE_NODES := TestTravel|TestDeletionsFollow|TestWithoutQuorum|TestRestart
test-race-nodes:
	@for name in $(subst |, ,$(RACE_NODES)); do grep -q "^func $$name(" node/*_test.go || { echo "RACE_NODES: there is no $$name"; exit 1; }; done
	$(GO_TEST) $(RACE) -run '^($(RACE_NODES))$$' ./node

test-client: deps-test ## Other-programs: a client from oapi-codegen creates a key, moves a package and downloads a backup over HTTPS
	KEYFERRY_CLIENT=1 $(GO) test -run '^TestRemote$$/^generated_client$$' -count=1 -v -timeout 20m ./cmd/keyferry

test-password-managers: deps-test ## Other-programs: Firefox and Chromium with a saved login must leave the fields for other secrets empty
	@.ci/install firefox-esr chromium
	KEYFERRY_PASSWORD_MANAGERS=1 $(GO) test -run '^TestPasswordManagers$$' -count=1 -v -timeout 20m ./webconf

examples: deps-test ## Generated-files: take the missing responses in api/openapi/examples.json from real nodes; delete one there to renew it
	KEYFERRY_EXAMPLES=1 $(GO) test -run '^TestRecordedAnswers$$' -count=1 ./cmd/keyferry
	$(MAKE) docs

STEP_CA ?= bin/step-ca
bin/step-ca:
	GOBIN=$(CURDIR)/bin $(GO) install -tags noyubikey github.com/smallstep/certificates/cmd/step-ca@v0.31.0
test-step-ca: deps-test $(STEP_CA) ## Other-programs: step-ca issues certificates through a PKCS#11 client while nodes fail; STEP_CA names a build with PKCS#11
	KEYFERRY_STEP_CA=$(abspath $(STEP_CA)) $(GO) test -run '^TestStepCA$$' -count=1 -v ./cmd/keyferry

DEBIAN13      ?= bin/debian13
DEBIAN13_PKGS := coreutils dash openssl pkcs11-provider haproxy bind9 bind9-dnsutils systemd-cryptsetup cryptsetup-bin libp11-kit0 python3-barbican
test-servers: deps-test ## Other-programs: Apache, HAProxy, BIND and other servers on a PKCS#11 client while nodes fail; unpacks programs of Debian 13 in DEBIAN13
	@.ci/install apache2-bin knot knot-dnssecutils debian-archive-keyring util-linux mount
	@test -e $(DEBIAN13)/versions || .ci/unpack $(DEBIAN13) trixie $(DEBIAN13_PKGS)
	KEYFERRY_SERVERS=$(abspath $(DEBIAN13)) $(GO) test -run '^TestServers' -count=1 -v -timeout 30m ./cmd/keyferry

# MinIO is not in Debian, so make test-all leaves this out.
MINIO ?= bin/minio/bin/minio
bin/minio/bin/minio:
	micromamba create -y -q -p $(CURDIR)/bin/minio -c conda-forge minio-server
test-s3: $(MINIO) ## Other-programs: backups to a real S3 server: MinIO from conda-forge (needs micromamba), or the program at the path MINIO
	KEYFERRY_MINIO=$(abspath $(MINIO)) $(GO) test -run '^TestMinIO$$' -count=1 -v ./node/backups

test-suites: deps-demo build ## Other-programs: the suites of crypto11, miekg/pkcs11 and OpenSC on the PKCS#11 module, compared with plain SoftHSM; results in bin/suite-results
	@.ci/install jq gnutls-bin libssl-dev libcmocka-dev debian-archive-keyring
	@test -e bin/suites || GO=$(GO) pkcs11/suites/fetch bin/suites
	pkcs11/suites/run bin/suites bin/suite-results $$(($(PORT_BASE) + 300))

# Debian 12 and 13 have no module with ML-DSA, and no openCryptoki that wraps keys. DEVICES is filled once, from Debian unstable.
# Remove it to get current versions. A test that needs it has a name that DEVICE_TESTS matches.
DEVICES      ?= bin/devices
DEVICE_TESTS := Newer|OpenCryptoki|MLDSA|YubiKey|YubiHSM|SmartCardHSM|WhichHSMs|P11Kit|PKCS11Proxy
deps-devices: deps-test
	@.ci/install debian-archive-keyring util-linux mount
	@test -e $(DEVICES)/versions || .ci/devices $(DEVICES)
test-devices: deps-devices ## Checks: the tests that need newer modules (NSS, openCryptoki, ykcs11, YubiHSM, OpenSSL), which it unpacks in DEVICES; UPDATE=1 first writes the table of HSMs
	$(if $(UPDATE),KEYFERRY_DEVICES=$(abspath $(DEVICES)) $(GO) test -run '^TestWhichHSMs$$' -count=1 -timeout 40m ./node -update)
	KEYFERRY_DEVICES=$(abspath $(DEVICES)) $(GO) test -run '$(DEVICE_TESTS)' -count=1 -timeout 40m \
		$$(git grep -lE '^func Test\w*($(DEVICE_TESTS))' -- '*_test.go' | sed 's|^|./|; s|/[^/]*$$||' | sort -u)

test-deviations: deps-test ## Long-runs: the self-test, the main job and a kill on COMBINATIONS (500) of deviations of devices, from SEED; SWITCHES replays one
	KEYFERRY_SOAK=$(or $(COMBINATIONS),500) KEYFERRY_SEED=$(SEED) KEYFERRY_SWITCHES='$(SWITCHES)' $(GO) test -run '^TestCombinations$$' -count=1 -v -timeout 50h ./tools/deviations

PACKAGES ?= ./cmd/keyferry ./node ./webconf $$($(GO) list ./... | grep -v /bench$$)
race: deps-test ## Checks: all tests but the explorer, or those of PACKAGES, with the race detector
	$(GO) test $(RACE) -vet=off -parallel $(PARALLEL) -timeout 3h $(PACKAGES)

stress: deps-test build ## Checks: all tests, or those of PACKAGES, with too many at once for the machine
	KEYFERRY_PLACES=1000 KEYFERRY_PROGRAM='$(abspath $(BIN))' $(GO) test -vet=off -count=1 -p 2 -parallel $$((2 * $(CORES))) -timeout 3h $(PACKAGES)

explore: deps-demo $(if $(PROGRAM),,build) ## Long-runs: random histories on real daemons for TIME (10m), AT_ONCE (3) at a time, from SEED; PROGRAM is another keyferry; HISTORY replays a file or a directory; KEEP=1 keeps logs
	cd tools/explore && KEYFERRY_PROGRAM=$(abspath $(or $(PROGRAM),$(BIN))) KEYFERRY_TIME=$(or $(TIME),10m) KEYFERRY_SEED=$(SEED) \
		KEYFERRY_PARALLEL=$(AT_ONCE) KEYFERRY_HISTORY=$(abspath $(HISTORY)) KEYFERRY_KEEP=$(KEEP) $(GO) test -run '^TestExplore$$' -count=1 -v -timeout 0

guides: deps-demo $(if $(PROGRAM),,build) ## Checks: follow the guides on real daemons, and compare the output that they show; UPDATE=1 writes it; GUIDE names some; PROGRAM is another keyferry
	@.ci/install iproute2 jq curl default-jdk-headless nginx-light libengine-pkcs11-openssl osslsigncode rsyslog rsyslog-gnutls libnss3-tools pcscd vsmartcard-vpcd
	KEYFERRY_PROGRAM=$(abspath $(or $(PROGRAM),$(BIN))) KEYFERRY_GUIDES='$(GUIDE)' \
		$(GO) test -vet=off -run '^TestGuides$$' -count=1 -v -parallel $(PARALLEL) -timeout 1h ./tools/guiderun $(if $(UPDATE),-update)

search: ## Long-runs: search for sequences of actions that give people a key, with EFFORT (default 20) times the effort of make test-all; in 20 minutes
	KEYFERRY_SOAK=1 KEYFERRY_SEARCH=$(or $(EFFORT),20) KEYFERRY_SEED=$(SEED) $(GO) test -run '^TestSearch(Deep|Wide)$$' -count=1 -v -timeout 50h ./cluster/fsm

search-fixes: ## Long-runs: switch off each fix for a known route to a key, and require the search to find that route; in 5 minutes
	KEYFERRY_FIXES=1 $(GO) test -run '^TestSearchWithoutFixes$$' -count=1 -v -timeout 2h ./cluster/fsm

soak: search search-fixes soak-faults ## Long-runs: search, search-fixes and soak-faults

PERCENT    ?= 100
SOAK_ROUNDS = KEYFERRY_SOAK=$(or $(ROUNDS),$(if $(TIME),1000000,500)) KEYFERRY_TIME=$(or $(TIME),24h) KEYFERRY_SEED=$(SEED)
soak-faults: deps-test ## Long-runs: faults at random: histories of many clients, changes to tokens full of odd objects, programs that rename and renew, renewals of CA hierarchies, then real daemons; ROUNDS of each (default 500), or TIME (10m); BACKUPS (50) histories of backups; PERCENT (100) of the histories of models; SEED repeats a run
	$(SOAK_ROUNDS) $(GO) test -run '^TestHistories$$' -count=1 -timeout 50h ./cluster
	$(SOAK_ROUNDS) $(GO) test -run '^TestOnlyWhatIsNamed$$' -count=1 -timeout 50h ./hsm
	$(SOAK_ROUNDS) $(GO) test -run '^Test(SameObjects|SlowPrograms|ReplayedHistories)$$' -count=1 -timeout 50h ./node
	$(SOAK_ROUNDS) $(GO) test -run '^TestHierarchies$$' -count=1 -timeout 50h ./node/keys/issuing
	KEYFERRY_DEPTH=$$(($(PERCENT) < 100 ? 4 : 5)) KEYFERRY_HISTORIES=$$((1000 * $(PERCENT))) KEYFERRY_SEED=$(SEED) $(GO) test -count=1 -v -timeout 50h ./cluster/reconcile/model ./node/coverage/catalog
	KEYFERRY_HISTORIES=$$((30 * $(PERCENT))) KEYFERRY_SEED=$(SEED) $(GO) test -run '^TestSourceIsCurrent$$' -count=1 -v -timeout 50h ./node/status/situation
	KEYFERRY_SOAK=1 KEYFERRY_SEED=$(SEED) $(GO) test -run '^TestRandomFaults$$' -count=1 -timeout 50h ./node/notify
	KEYFERRY_SOAK=1 $(GO) test -run '^TestAuditLogOutlivesTheState$$' -count=1 ./node
	KEYFERRY_SOAK=1 KEYFERRY_TIME=$(or $(TIME),24h) $(GO) test -run '^TestReplicasOutliveNodes$$' -count=1 -timeout 1h ./cmd/keyferry
	KEYFERRY_SOAK=1 $(GO) test -run '^TestPulledOutAtEachCommand$$' -count=1 ./node/slots/cardworker
	KEYFERRY_SOAK=$(or $(BACKUPS),50) KEYFERRY_SEED=$(SEED) $(GO) test -run '^TestBackupHistories$$' -count=1 -v -timeout 50h ./cmd/keyferry
	$(SOAK_ROUNDS) $(GO) test -run '^TestSoak$$' -count=1 -v -timeout 50h ./cmd/keyferry

java-keys: deps-test ## Other-programs: Java creates KEYS (default 200) RSA and EC keys on three nodes that sign meanwhile; each must work on each node
	KEYFERRY_JAVA_KEYS=$(or $(KEYS),200) $(GO) test -run '^TestJavaKeys$$' -count=1 -v -timeout 2h ./node

OLD_DIR   = $(CURDIR)/bin/old/$(OLD)
BUILD_OLD = GO=$(GO) .ci/build-commit '$(OLD)' '$(OLD_DIR)'

upgrade-test: deps-test ## Checks: upgrade three real nodes from the program of commit OLD to this one, one after the other, while its PKCS#11 client signs; in 4 minutes
	$(BUILD_OLD)
	KEYFERRY_OLD='$(OLD_DIR)/keyferry' KEYFERRY_OLD_CLIENT=$$(test ! -e '$(OLD_DIR)/keyferry-client' || echo '$(OLD_DIR)') \
		$(GO) test -run '^TestUpgrade$$' -count=1 -v -timeout 20m ./cmd/keyferry

record-answers: deps-test ## Generated-files: record the API answers and the flags of commit OLD in testdata/answers, which make test-all compares with; in 3 minutes
	KEYFERRY_RECORD_FLAGS=$(CURDIR)/testdata/answers/$(OLD)/flags.txt \
		$(BUILD_OLD) 'cp $(CURDIR)/cmd/keyferry/recorded_flags_test.go cmd/keyferry && $(GO) test -count=1 ./cmd/keyferry'
	KEYFERRY_RECORD=$(OLD) KEYFERRY_OLD='$(OLD_DIR)/keyferry' $(GO) test -run '^TestRecordAnswers$$' -count=1 -timeout 30m ./cmd/keyferry

# The roots are built once, from Debian's mirror. Remove them to get current ones.
DEBIAN ?= bookworm trixie
ROOTS  ?= bin/roots
test-install: override OLD := b7f3075
test-install: $(if $(DEB),,deb) ## Release: the package under a real systemd, on clean machines of each DEBIAN; needs root or sudo; DEB names an existing package, with the client's beside it; KEEP=1 keeps them running
	@.ci/install systemd-container mmdebstrap debian-archive-keyring iproute2 procps
	$(BUILD_OLD)
	@mkdir -p $(ROOTS)
	@for suite in $(DEBIAN); do \
		$$([ $$(id -u) = 0 ] || echo sudo) packaging/installtest/run $(if $(KEEP),--keep) $(or $(DEB),$(DIST)/keyferry_*.deb) $(OLD_DIR)/keyferry $(ROOTS) $$suite || exit; \
	done

test-dogtag: deps-demo build ## Other-programs: Debian 11's Dogtag, in a machine of its own, issues certificates as a client on the nodes while its own is killed; needs root or sudo
	@.ci/install systemd-container mmdebstrap debian-archive-keyring iproute2 procps curl jq
	@mkdir -p $(ROOTS)
	$$([ $$(id -u) = 0 ] || echo sudo) packaging/dogtagtest/run bin $(ROOTS)

crash: deps-test ## Checks: every fault at every write of a node (docs/writes.md): some 160, and a kill at each step of a change to smart cards; in 12 minutes. PLACE tries one place only
	KEYFERRY_WRITES=$(or $(PLACE),all) $(GO) test -run '^Test(Writes|KilledWhileChangingToCards)$$' -count=1 -v -timeout 2h ./cmd/keyferry

short: deps-short ## Checks: make test without its report, and with the results in Go's cache
	$(GO) test -short ./...

fuzz: ## Long-runs: run every fuzz target for FUZZTIME each (default 30s)
	.ci/fuzz $(or $(FUZZTIME),30s)

load: deps-demo ## Benchmarks: crowds and attackers at one node for LOADTIME (default 30s), and what a person notices of them
	$(GO) test -run '^$$' -bench '^BenchmarkLoad$$' -benchtime 1x -timeout 2h ./cmd/keyferry -load $(or $(LOADTIME),30s)

bench-cluster: deps-demo ## Benchmarks: three daemons beside the bare Raft library, lost leaders, starts, pages: to tools/bench/RESULTS.md, in 10 minutes plus LOADTIME (10m)
	$(GO) test -run '^$$' -bench 'Cluster$$' -benchtime 1x -timeout 40m ./tools/bench -results RESULTS.md -fullload $(or $(LOADTIME),10m)

# Debian's etcd is years old, and "go install" refuses its module because of replace directives.
ETCD ?= bin/etcd
bin/etcd:
	rm -rf bin/etcd-build && mkdir -p bin/etcd-build
	cd bin/etcd-build && $(GO) mod init etcd && $(GO) get go.etcd.io/etcd/server/v3@v3.7.4 && $(GO) build -o ../etcd go.etcd.io/etcd/server/v3
	rm -rf bin/etcd-build
bench-etcd: deps-demo $(ETCD) ## Benchmarks: commits and a killed leader beside etcd, which it builds unless ETCD names one: to tools/bench/RESULTS.md, in 2 minutes
	$(GO) test -run '^$$' -bench 'Etcd$$' -benchtime 1x -timeout 20m ./tools/bench -results RESULTS.md -etcd $(abspath $(ETCD))

bench-console: deps-demo ## Benchmarks: idle memory, and pages with 5,000 keys on five nodes: to tools/bench/RESULTS.md, in 4 minutes
	$(GO) test -run '^$$' -bench 'Console$$' -benchtime 1x -timeout 20m ./tools/bench -results RESULTS.md

bench-sizes: deps-demo ## Benchmarks: detection and import with 100 to 15,000 objects on a token: to tools/bench/RESULTS.md, in 5 minutes
	$(GO) test -run '^$$' -bench 'Sizes$$' -benchtime 1x -timeout 40m ./tools/bench -results RESULTS.md

bench-backup: deps-demo ## Benchmarks: backups and a drill with 5,000 keys: to tools/bench/RESULTS.md, in 2 minutes
	$(GO) test -run '^$$' -bench 'Backup$$' -benchtime 1x -timeout 20m ./tools/bench -results RESULTS.md

bench-domain: deps-demo ## Benchmarks: from a new key to its first signature on another node, in a key domain beside an ordinary slot: to tools/bench/RESULTS.md, in 1 minute
	$(GO) test -run '^$$' -bench 'Domain$$' -benchtime 1x -timeout 20m ./tools/bench -results RESULTS.md

bench-beside: deps-demo ## Benchmarks: commits, new keys and export on real daemons of this program and of commit OLD, in turns: to tools/bench/RESULTS.md, in 3 minutes
	$(BUILD_OLD)
	KEYFERRY_OLD='$(OLD_DIR)/keyferry' $(GO) test -run '^$$' -bench 'Beside$$' -benchtime 1x -timeout 20m ./tools/bench -results RESULTS.md

bench-network: deps-demo bench-distant ## Benchmarks: bench-distant, and nodes on simulated network HSMs with up to 15,000 objects, beside commit OLD: to tools/bench/RESULTS.md, in 30 minutes
	$(BUILD_OLD)
	KEYFERRY_OLD='$(OLD_DIR)/keyferry' $(GO) test -run '^$$' -bench 'Network$$' -benchtime 1x -timeout 1h ./tools/bench -results RESULTS.md

DISTANT_OLD ?= 6278cd63
bench-distant: deps-demo ## Benchmarks: new keys on simulated network HSMs that are 25 ms away, beside commit DISTANT_OLD: to tools/bench/RESULTS.md, in 4 minutes
	GO=$(GO) .ci/build-commit '$(DISTANT_OLD)' '$(CURDIR)/bin/old/$(DISTANT_OLD)'
	KEYFERRY_OLD='$(CURDIR)/bin/old/$(DISTANT_OLD)/keyferry' $(GO) test -run '^$$' -bench 'NetworkDistant$$' -benchtime 1x -timeout 20m ./tools/bench -results RESULTS.md

bench-setup: deps-demo ## Benchmarks: a new slot, its self-test and the probe at 25 and 100 ms a call, beside commit OLD: to tools/bench/RESULTS.md, in 50 minutes; ROWS=25ms selects some
	$(BUILD_OLD)
	KEYFERRY_OLD='$(OLD_DIR)/keyferry' $(GO) test -run '^$$' -bench 'Setup$$/$(ROWS)' -benchtime 1x -timeout 2h ./tools/bench -results RESULTS.md

bench-idle: deps-demo ## Benchmarks: the calls of an idle node to a simulated network HSM with a full slot, for TIME (40m): to tools/bench/RESULTS.md
	$(GO) test -run '^$$' -bench 'NetworkIdle$$' -benchtime 1x -timeout 0 ./tools/bench -results RESULTS.md -idle $(or $(TIME),40m)

bench-client: deps-demo ## Benchmarks: a PKCS#11 client beside direct signing and p11-kit over TLS, with failing nodes and with slow HSMs: to tools/bench/RESULTS.md, in 4 minutes
	@.ci/install p11-kit p11-kit-modules stunnel4
	$(GO) test -run '^$$' -bench 'Client$$' -benchtime 1x -timeout 20m ./tools/bench -results RESULTS.md

bench: bench-cluster bench-console bench-planned bench-sizes bench-backup bench-domain bench-client ## Benchmarks: each bench-* target but bench-etcd, bench-beside, bench-network, bench-distant, bench-setup and bench-idle, and export, import and activation beside the bare PKCS#11 calls; how soon keys are elsewhere
	$(GO) test -run '^$$' -bench 'Sync|Travel|Activate|Signing' -benchtime 1x -timeout 30m ./tools/bench

sim: ## Long-runs: 100 nodes in one process, in virtual time; SIM_SLOTS (20), SIM_KEYS (100 in each) and SIM_NODES say how large
	SIM_NODES=$(or $(SIM_NODES),100) SIM_SLOTS=$(or $(SIM_SLOTS),20) SIM_KEYS=$(or $(SIM_KEYS),100) $(GO) test -run 'TestPlannedSize' -count=1 -timeout 6h -v ./node/keys/keysync

size: ## Benchmarks: what the replicated state of the planned size takes, and what is computed from it
	$(GO) test -run '^$$' -bench 'Planned|FullSlot' -benchtime 1x -timeout 1h ./cluster/fsm ./node/keys/keysync

bench-planned: deps-demo ## Benchmarks: pages for a model of the planned size: to tools/bench/RESULTS.md, in 2 minutes, with 8 GB of memory
	$(GO) test -run '^$$' -bench 'Model$$' -benchtime 1x -timeout 20m ./tools/bench -results RESULTS.md

screenshots: deps-test ## Generated-files: the pictures of README.md and the guides to docs/images, from the demo, which must be healthy
	KEYFERRY_PICTURES=$(CURDIR)/docs/images $(GO) test -run '^TestPictures$$' -count=1 ./cmd/keyferry

all-screenshots: deps-test ## Generated-files: a picture of each page to screenshots/: light, dark and narrow
	mkdir -p screenshots
	KEYFERRY_SCREENSHOTS=$(CURDIR)/screenshots $(GO) test -run '^TestPagesInABrowser$$' -count=1 ./webconf

site: ## Generated-files: build the manual as static pages with search in site/
	rm -rf site && $(GO) run ./tools/site site

docs: deps-test ## Start: write the OpenAPI document and the generated pages of the manual
	$(GO) test ./api/openapi -run '^TestDocumentIsCurrent$$' -count=1 -update
	$(GO) test ./api/apiserver -run '^TestServer$$/^Permissions$$' -count=1 -update
	$(GO) test ./daemon/config -run '^TestSettingsReference$$' -count=1 -update
	$(GO) test ./node/status/situation ./node/status/metrics -run '^Test(Alert|Metric)Reference$$' -count=1 -update
	$(GO) test ./cmd/keyferry -run '^TestCommandReference$$' -count=1 -update
	$(GO) test ./cmd/keyferry-client -run '^TestCommandReference$$' -count=1 -update
	$(GO) test ./cluster/fsm -run '^TestGuideHasAllCredentials$$' -count=1 -update
	$(GO) test ./hsm -run '^TestPairs$$' -count=1 -update
	$(GO) test ./node -run '^TestWhichHSMs$$' -count=1 -update

# Building Keyferry needs no Node.js: the results are committed. With an unchanged lock file, they come out the same.
assets: ## Generated-files: rebuild the font, icons and script libraries in assets/static from assets/vendor/package-lock.json (needs npm)
	cd assets/vendor && npm ci --ignore-scripts && npm run vendor

# Its version stays until somebody changes it: another one finds other things. .ci/run has it run beside the tests.
STATICCHECK_VERSION := v0.8.2
STATICCHECK         := bin/staticcheck-$(STATICCHECK_VERSION)/staticcheck
lint: vet staticcheck ## Start: go vet, gofmt, our rules of style, and staticcheck

staticcheck: deps-build $(STATICCHECK)
	nice -n 19 $(STATICCHECK) ./...

$(STATICCHECK):
	GOBIN="$(CURDIR)/$(@D)" .ci/retry $(GO) install honnef.co/go/tools/cmd/staticcheck@$(STATICCHECK_VERSION)

# .ci/run begins with this. On a machine that the tests keep busy, a download can miss its time limit.
downloads: bin/gotestsum $(STATICCHECK)
	.ci/retry $(GO) mod download

vet: deps-build
	nice -n 10 $(GO) vet ./...
	$(GO) run -buildvcs=false ./tools/style
	$(GO) run -buildvcs=false ./tools/keylists
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo "gofmt would change:"; gofmt -l $$(git ls-files '*.go'); exit 1; }

deps-build:
	@.ci/install $(BUILD_PKGS)

deps-demo:
	@.ci/install $(DEMO_PKGS)

deps-short:
	@.ci/install $(SHORT_PKGS)

deps-test:
	@.ci/install $(SHORT_PKGS) $(TEST_PKGS)

clean: ## Start: remove what was built, and the demo's state
	rm -rf bin site release $(DIST) $(DEMO_DIR)
