## Long runs

explore: deps-demo $(if $(PROGRAM),,build) ## random histories on real daemons for TIME (10m), AT_ONCE (3) at a time, from SEED; DEFAULTS=1 uses only defaults; PROGRAM is another keyferry; HISTORY replays a file or a directory; KEEP=1 keeps logs
	@.ci/install swtpm
	KEYFERRY_PROGRAM=$(abspath $(or $(PROGRAM),$(BIN))) KEYFERRY_TIME=$(or $(TIME),10m) KEYFERRY_SEED=$(SEED) KEYFERRY_DEFAULTS=$(DEFAULTS) \
		KEYFERRY_PARALLEL=$(AT_ONCE) KEYFERRY_HISTORY=$(abspath $(HISTORY)) KEYFERRY_KEEP=$(KEEP) $(GO) test $(call named,TestExplore) -count=1 -v -timeout 0

search: ## search for sequences of actions that give people a key, with EFFORT (default 20) times the effort of make test-all; in 20 minutes
	KEYFERRY_SOAK=1 KEYFERRY_SEARCH=$(or $(EFFORT),20) KEYFERRY_SEED=$(SEED) $(GO) test $(call named,TestSearch(Deep|Wide|AsRoot|AsProvider|UnderSet|WithTokensUnderSet)) -count=1 -v -timeout 50h

search-fixes: ## switch off each fix for a known route to a key, and require the search to find that route; in 5 minutes
	KEYFERRY_FIXES=1 $(GO) test $(call named,TestSearchWithout(Fixes|Signatures)) -count=1 -v -timeout 2h

soak: search search-fixes soak-faults ## search, search-fixes and soak-faults

PERCENT    ?= 100
SOAK_ROUNDS = KEYFERRY_SOAK=$(or $(ROUNDS),$(if $(TIME),1000000,500)) KEYFERRY_TIME=$(or $(TIME),24h) KEYFERRY_SEED=$(SEED)
SOAK_MODELS = KEYFERRY_DEPTH=$$(($(PERCENT) < 100 ? 4 : 5)) KEYFERRY_HISTORIES=$$((1000 * $(PERCENT))) KEYFERRY_SEED=$(SEED)
soak-faults: deps-test ## faults at random, in ROUNDS (500) of each test or for TIME; BACKUPS (50) histories of backups; PERCENT (100) of the histories of models; SEED repeats a run
	$(call test-marked,soak,$(SOAK_ROUNDS),-v -timeout 50h)
	$(call test-marked,soak-models,$(SOAK_MODELS),-v -timeout 50h)
	KEYFERRY_HISTORIES=$$((30 * $(PERCENT))) KEYFERRY_SEED=$(SEED) $(GO) test $(call named,TestSourceIsCurrent) -count=1 -v -timeout 50h
	KEYFERRY_SOAK=$(or $(BACKUPS),50) KEYFERRY_SEED=$(SEED) $(GO) test $(call named,TestBackupHistories) -count=1 -v -timeout 50h

test-deviations: deps-test ## the self-test, the main job and a kill on COMBINATIONS (500) of deviations of devices, from SEED; SWITCHES replays one
	KEYFERRY_SOAK=$(or $(COMBINATIONS),500) KEYFERRY_SEED=$(SEED) KEYFERRY_SWITCHES='$(SWITCHES)' $(GO) test -run '^TestCombinations$$' -count=1 -v -timeout 50h ./tools/deviations

fuzz: ## run every fuzz target for FUZZTIME each (default 30s)
	.ci/fuzz $(or $(FUZZTIME),30s)

sim: ## 100 nodes in one process, in virtual time; SIM_SLOTS (20), SIM_KEYS (100 in each) and SIM_NODES say how large
	SIM_NODES=$(or $(SIM_NODES),100) SIM_SLOTS=$(or $(SIM_SLOTS),20) SIM_KEYS=$(or $(SIM_KEYS),100) $(GO) test -run 'TestPlannedSize' -count=1 -timeout 6h -v ./node/keys/keysync
