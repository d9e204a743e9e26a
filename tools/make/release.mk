## Releases

# Packages must name a maintainer. Unless you give one, it is the committer of the last commit.
COMMIT      = $(shell git --git-dir=.git log -1 --no-show-signature --format='$(1)' 2>/dev/null)
MAINTAINER ?= $(or $(call COMMIT,%cn <%ce>),Local build <$(shell id -un)@localhost>)
deb release test-release: export MAINTAINER := $(MAINTAINER)

# A release has fixed compilers, so that anybody can build the same bytes. Zig compiles C for each processor and C library.
RELEASE       ?= release
RELEASE_TOOLS ?= bin/release-tools
SYSTEMS       ?= bin/systems
REPOSITORY    ?= repository
release-tools:
	@.ci/conda $(RELEASE_TOOLS) zig=0.15.2 syft=1.44.0

release test-release check-release: export GOTOOLCHAIN := $(RELEASE_GO)
release test-release: export PATH := $(PATH):$(abspath $(RELEASE_TOOLS))/bin
release test-release: export VERSION = $(shell packaging/version $(NEXT_VERSION))
release test-release: export SOURCE_DATE_EPOCH ?= $(or $(call COMMIT,%ct),$(shell stat -c %Y go.mod))
release test-release: export REVISION ?= $(call COMMIT,%H)
release: deps-build release-tools ## build everything that users download in release/; KEY signs it with gpg; MAINTAINER="Name <address>"
	@packaging/release/evidence --check-key >/dev/null
	@mkdir -p bin
	GO=$(GO) packaging/release/advisories >bin/advisories
	GO=$(GO) $(GO) run -buildvcs=false ./tools/packaging release $(VERSION) $(RELEASE)
	packaging/release/images $(RELEASE)
	GO=$(GO) packaging/release/evidence $(RELEASE)
	@cat bin/advisories

repository: ## add the packages of release/ to a signed apt and yum repository in repository/; needs KEY
	packaging/release/repository $(RELEASE) $(REPOSITORY)

test-release: deps-test release ## the release on glibc 2.28, musl and arm64; its RPMs, images, signatures and repositories; a second build is identical
	@.ci/install musl qemu-user-static mmdebstrap debian-archive-keyring rpm skopeo
	@.ci/conda $(SYSTEMS) sysroot_linux-64=2.28 sysroot_linux-aarch64=2.28 nss=3.118
	KEYFERRY_RELEASE=$(abspath $(RELEASE)) KEYFERRY_SYSTEMS=$(abspath $(SYSTEMS)) $(GO) test -run '^TestRelease' -count=1 -v -timeout 2h ./tools/packaging

check-release: ## all long tests with the Go of a release, and a table of their results; RUNS chooses some; EFFORT=quick shortens the random ones
	+@.ci/check-release $(RUNS)

test-package: deps-test ## more on the Debian package: a second build is identical, all of lintian, dpkg (as root, or with sudo), the demo from it and from go install
	KEYFERRY_PACKAGE=1 $(GO) test -count=1 -v -timeout 1h ./tools/packaging

# The roots are built once, from Debian's mirror. Remove them to get current ones.
DEBIAN ?= bookworm trixie
ROOTS  ?= bin/roots
test-install: override OLD := cc8d90b7
test-install: $(if $(DEB),,deb) ## the package under a real systemd, on clean machines of each DEBIAN; needs root or sudo; DEB names an existing package, with the client's beside it; KEEP=1 keeps them running
	@.ci/install systemd-container mmdebstrap debian-archive-keyring iproute2 procps
	$(BUILD_OLD)
	@mkdir -p $(ROOTS)
	@for suite in $(DEBIAN); do \
		$$([ $$(id -u) = 0 ] || echo sudo) packaging/installtest/run $(if $(KEEP),--keep) $(or $(DEB),$(DIST)/keyferry_*.deb) $(OLD_DIR)/keyferry $(ROOTS) $$suite || exit; \
	done
