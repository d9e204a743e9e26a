## Tests with other programs

# Debian 12 and 13 have no module with ML-DSA, and no openCryptoki that wraps keys. DEVICES is filled once, from Debian unstable.
# Remove it to get current versions. A test that needs it has the device in its name.
DEVICES      ?= bin/devices
DEVICE_NAMES := Newer|OpenCryptoki|MLDSA|YubiKey|YubiHSM|SmartCardHSM|WhichHSMs|P11Kit|PKCS11Proxy
deps-devices: deps-test
	@.ci/install debian-archive-keyring util-linux mount
	@test -e $(DEVICES)/versions || .ci/devices $(DEVICES)
test-devices: deps-devices ## the tests that need newer modules (NSS, openCryptoki, ykcs11, YubiHSM, OpenSSL), which it unpacks in DEVICES; UPDATE=1 first writes the table of HSMs
	$(if $(UPDATE),KEYFERRY_DEVICES=$(abspath $(DEVICES)) $(GO) test -run '^TestWhichHSMs$$' -count=1 -timeout 40m ./node -update)
	KEYFERRY_DEVICES=$(abspath $(DEVICES)) $(GO) test $(call named,Test.*($(DEVICE_NAMES)).*) -count=1 -timeout 40m

test-client: deps-test ## a client from oapi-codegen creates a key, moves a package and downloads a backup over HTTPS
	KEYFERRY_CLIENT=1 $(GO) test -run '^TestRemote$$/^generated_client$$' -count=1 -v -timeout 20m ./cmd/keyferry

test-password-managers: deps-test ## Firefox and Chromium with a saved login must leave the fields for other secrets empty
	@.ci/install firefox-esr chromium
	KEYFERRY_PASSWORD_MANAGERS=1 $(GO) test -run '^TestPasswordManagers$$' -count=1 -v -timeout 20m ./webconf

STEP_CA ?= bin/step-ca
bin/step-ca:
	GOBIN=$(CURDIR)/bin $(GO) install -tags noyubikey github.com/smallstep/certificates/cmd/step-ca@v0.31.0
test-step-ca: deps-test $(STEP_CA) ## step-ca issues certificates through a PKCS#11 client while nodes fail; STEP_CA names a build with PKCS#11
	KEYFERRY_STEP_CA=$(abspath $(STEP_CA)) $(GO) test -run '^TestStepCA$$' -count=1 -v ./cmd/keyferry

DEBIAN13      ?= bin/debian13
DEBIAN13_PKGS := coreutils dash openssl pkcs11-provider haproxy bind9 bind9-dnsutils systemd-cryptsetup cryptsetup-bin libp11-kit0 python3-barbican
test-servers: deps-test ## Apache, HAProxy, BIND and other servers on a PKCS#11 client while nodes fail; unpacks programs of Debian 13 in DEBIAN13
	@.ci/install apache2-bin knot knot-dnssecutils debian-archive-keyring util-linux mount
	@test -e $(DEBIAN13)/versions || .ci/unpack $(DEBIAN13) trixie $(DEBIAN13_PKGS)
	KEYFERRY_SERVERS=$(abspath $(DEBIAN13)) $(GO) test -run '^TestServers' -count=1 -v -timeout 30m ./cmd/keyferry

# MinIO is not in Debian, so make test-all leaves this out.
MINIO ?= bin/minio/bin/minio
bin/minio/bin/minio:
	micromamba create -y -q -p $(CURDIR)/bin/minio -c conda-forge minio-server
test-s3: $(MINIO) ## backups to a real S3 server: MinIO from conda-forge (needs micromamba), or the program at the path MINIO
	KEYFERRY_MINIO=$(abspath $(MINIO)) $(GO) test -run '^TestMinIO$$' -count=1 -v ./node/backups

VAULT ?= bin/vault/bin/vault
bin/vault/bin/vault:
	.ci/conda bin/vault vault=2.0.1
test-vault: deps-test $(VAULT) ## the guide's commands move keys to and from Vault from conda-forge (needs micromamba), or the Vault or OpenBao at the path VAULT
	@.ci/install jq
	KEYFERRY_VAULT=$(abspath $(VAULT)) $(GO) test -run '^TestVaultTransit$$' -count=1 -v ./cmd/keyferry

test-suites: deps-demo build ## the suites of crypto11, miekg/pkcs11 and OpenSC on the PKCS#11 module, compared with plain SoftHSM; results in bin/suite-results
	@.ci/install jq gnutls-bin libssl-dev libcmocka-dev debian-archive-keyring
	@test -e bin/suites || GO=$(GO) pkcs11/suites/fetch bin/suites
	pkcs11/suites/run bin/suites bin/suite-results $$(($(PORT_BASE) + 300))

java-keys: deps-test ## Java creates KEYS (default 200) RSA and EC keys on three nodes that sign meanwhile; each must work on each node
	KEYFERRY_JAVA_KEYS=$(or $(KEYS),200) $(GO) test -run '^TestJavaKeys$$' -count=1 -v -timeout 2h ./node

test-dogtag: deps-demo build ## Debian 11's Dogtag, in a machine of its own, issues certificates as a client on the nodes while its own is killed; needs root or sudo
	@.ci/install systemd-container mmdebstrap debian-archive-keyring iproute2 procps curl jq
	@mkdir -p $(ROOTS)
	$$([ $$(id -u) = 0 ] || echo sudo) packaging/dogtagtest/run bin $(ROOTS)
