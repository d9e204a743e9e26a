## Benchmarks; each bench-* writes to tools/bench/RESULTS.md

BENCH = $(GO) test ./tools/bench -run '^$$' -benchtime 1x -results RESULTS.md

load: deps-demo ## crowds and attackers at one node for LOADTIME (default 30s), and what a person notices of them
	$(GO) test -run '^$$' -bench '^BenchmarkLoad$$' -benchtime 1x -timeout 2h ./cmd/keyferry -load $(or $(LOADTIME),30s)

bench-cluster: deps-demo ## three daemons beside the bare Raft library, lost leaders, starts, pages; in 10 minutes plus LOADTIME (10m)
	$(BENCH) -bench 'Cluster$$' -timeout 40m -fullload $(or $(LOADTIME),10m)

# Debian's etcd is years old, and "go install" refuses its module because of replace directives.
ETCD ?= bin/etcd
bin/etcd:
	rm -rf bin/etcd-build && mkdir -p bin/etcd-build
	cd bin/etcd-build && $(GO) mod init etcd && $(GO) get go.etcd.io/etcd/server/v3@v3.7.4 && $(GO) build -o ../etcd go.etcd.io/etcd/server/v3
	rm -rf bin/etcd-build
bench-etcd: deps-demo $(ETCD) ## commits and a killed leader beside etcd, which it builds unless ETCD names one; in 2 minutes
	$(BENCH) -bench 'Etcd$$' -timeout 20m -etcd $(abspath $(ETCD))

bench-console: deps-demo ## idle memory, and pages with 5,000 keys on five nodes; in 4 minutes
	$(BENCH) -bench 'Console$$' -timeout 20m

bench-sizes: deps-demo ## detection and import with 100 to 15,000 objects on a token; in 5 minutes
	$(BENCH) -bench 'Sizes$$' -timeout 40m

bench-backup: deps-demo ## backups of 5,000 keys; in 2 minutes
	$(BENCH) -bench 'Backup$$' -timeout 20m

bench-features: deps-demo ## each feature by command, API and page, with 100 and 1,000 keys; in 7 minutes; ROWS=rename selects some
	$(BENCH) -bench 'Features$$/$(ROWS)' -timeout 40m

bench-domain: deps-demo ## from a new key to its first signature on another node, in a key domain beside an ordinary slot; in 1 minute
	$(BENCH) -bench 'Domain$$' -timeout 20m

bench-beside: deps-demo ## commits, new keys and export on real daemons of this program and of commit OLD, in turns; in 3 minutes
	$(BUILD_OLD)
	KEYFERRY_OLD='$(OLD_DIR)/keyferry' $(BENCH) -bench 'Beside$$' -timeout 20m

bench-network: deps-demo bench-distant ## bench-distant, and nodes on simulated network HSMs with up to 15,000 objects; in 30 minutes
	$(BENCH) -bench 'Network$$' -timeout 1h

bench-distant: deps-demo ## new keys on simulated network HSMs that are 25 ms away; in 4 minutes
	$(BENCH) -bench 'NetworkDistant$$' -timeout 20m

bench-setup: deps-demo ## a new slot, its self-test and the probe at 25 and 100 ms a call, beside commit OLD; in 50 minutes; ROWS=25ms selects some
	$(BUILD_OLD)
	KEYFERRY_OLD='$(OLD_DIR)/keyferry' $(BENCH) -bench 'Setup$$/$(ROWS)' -timeout 2h

bench-idle: deps-demo ## the calls of an idle node to a simulated network HSM with a full slot, for TIME (40m)
	$(BENCH) -bench 'NetworkIdle$$' -timeout 0 -idle $(or $(TIME),40m)

bench-client: deps-demo ## a PKCS#11 client beside direct signing and p11-kit over TLS, with failing nodes and with slow HSMs; in 6 minutes
	@.ci/install p11-kit p11-kit-modules stunnel4
	$(BENCH) -bench 'Client$$' -timeout 20m

bench: bench-cluster bench-console bench-planned bench-sizes bench-backup bench-features bench-domain bench-client ## each bench-* target but bench-etcd, bench-beside, bench-network, bench-distant, bench-setup and bench-idle, and export, import and activation beside the bare PKCS#11 calls; how soon keys are elsewhere
	$(GO) test -run '^$$' -bench 'Sync|Travel|Activate|Signing' -benchtime 1x -timeout 30m ./tools/bench

size: ## what the replicated state of the planned size takes, and what is computed from it
	$(GO) test -run '^$$' -bench 'Planned|FullSlot' -benchtime 1x -timeout 1h $(call select,declaring 'Benchmark(Planned|FullSlot)')

bench-planned: deps-demo ## pages for a model of the planned size; in 2 minutes, with 8 GB of memory
	$(BENCH) -bench 'Model$$' -timeout 20m
