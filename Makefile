# Keyferry. The two commands to know: `make demo` and `make test`. The files in tools/make have the targets for special jobs.

GO        ?= go
BIN       := bin/keyferry
DIST      := dist
DEMO_DIR  ?= demo
PORT_BASE ?= 8440
VERSION    = $(shell packaging/version)

# The version that is being worked on, and the Go that builds its release.
NEXT_VERSION := v1.3.0
RELEASE_GO   ?= go1.27.5

# Everywhere, so that the program and the tests share what is compiled.
export GOFLAGS := -trimpath $(GOFLAGS)

# The Debian packages for building, the demo, make test and make test-all. A target installs those that are missing, with sudo if needed.
BUILD_PKGS := gcc libc6-dev libp11-kit-dev
DEMO_PKGS := $(BUILD_PKGS) softhsm2 opensc openssl
SHORT_PKGS := $(DEMO_PKGS) acl git jose jq libjemalloc2 libnss3
DEVICE_PKGS := swtpm pcscd vsmartcard-vpcd ykcs11 yubico-piv-tool libtpm2-pkcs11-1 dbus p11-kit p11-kit-modules
CLIENT_PKGS := curl libssl-dev libnss3-tools gnutls-bin putty-tools libbcprov-java default-jdk-headless libengine-pkcs11-openssl osslsigncode
SERVER_PKGS := nginx-light haproxy openssh-server libnss-wrapper glewlwyd sqlite3 optional:opendnssec-enforcer-sqlite3
MONITOR_PKGS := rsyslog rsyslog-gnutls python3 python3-aiosmtpd prometheus-alertmanager prometheus optional:promtool
TOOL_PKGS := lintian shellcheck systemd iproute2 chromium-headless-shell fonts-inter libarchive-tools 7zip zip zstd bzip2 xz-utils
TEST_PKGS := $(SHORT_PKGS) $(DEVICE_PKGS) $(CLIENT_PKGS) $(SERVER_PKGS) $(MONITOR_PKGS) $(TOOL_PKGS)

help: ## list the everyday targets
	@tools/make/help Makefile

demo: deps-demo build ## run three nodes with SoftHSM2 on this machine, with example keys and backups; CARDS=1 adds software cards
	$(BIN) demo --story $(if $(CARDS),--cards) --dir $(DEMO_DIR) --port-base $(PORT_BASE) --ready $(DEMO_DIR)/ready.json

build: ## build bin/keyferry with its HSM worker and PKCS#11 module, and for other machines bin/keyferry-client and bin/keyferry-pkcs11.so
	@test -e /usr/include/p11-kit-1/p11-kit/pkcs11.h || .ci/install $(BUILD_PKGS)
	GO=$(GO) packaging/build-program keyferry $(BIN) "-X main.built=$(VERSION)"
	CGO_ENABLED=0 GO=$(GO) packaging/build-program keyferry-client bin/keyferry-client "-X main.built=$(VERSION)"
	pkcs11/build bin/keyferry-node-pkcs11.so -DON_NODE
	pkcs11/build bin/keyferry-pkcs11.so

test: deps-short ## the small tests, and the main jobs on real daemons and tokens; in 5 minutes
	+@$(call run-suites,test-short)

test-all: test ## also all tests with clusters, a browser, other programs and the race detector; in 30 minutes
	@$(MAKE) --no-print-directory test-rest

lint: vet staticcheck ## go vet, gofmt, our rules of style, and staticcheck

docs: deps-test ## write the OpenAPI document and the generated pages of the manual
	$(call test-marked,docs,,-update)

deb: deps-build ## build the Debian packages and their checksums in dist/; outside a git checkout, give VERSION=v1.2.3
	GO=$(GO) $(GO) run -buildvcs=false ./tools/packaging deb $(VERSION) $(DIST)

clean: ## remove what was built, and the demo's state
	rm -rf bin site release $(DIST) $(DEMO_DIR)

help-all: ## list the other targets: long runs, other programs, generated files, releases and benchmarks
	@tools/make/help $(INCLUDED)

deps-build:
	@.ci/install $(BUILD_PKGS)

deps-demo:
	@.ci/install $(DEMO_PKGS)

deps-short:
	@.ci/install $(SHORT_PKGS)

deps-test:
	@.ci/install $(TEST_PKGS)

INCLUDED := $(patsubst %,tools/make/%.mk,tests lint long programs generate release bench)
include $(INCLUDED)

.PHONY: $(shell sed -nE 's/^([a-z0-9-]+):.*/\1/p' Makefile $(INCLUDED))
