## Generated files

examples: deps-test ## take the missing responses in api/openapi/examples.json from real nodes; delete one there to renew it
	KEYFERRY_EXAMPLES=1 $(GO) test -run '^TestRecordedAnswers$$' -count=1 ./cmd/keyferry
	$(MAKE) docs

record-answers: deps-test ## record the API answers and the flags of commit OLD in testdata/answers, which make test-all compares with; in 3 minutes
	KEYFERRY_RECORD_FLAGS=$(CURDIR)/testdata/answers/$(OLD)/flags.txt \
		$(BUILD_OLD) 'cp $(CURDIR)/cmd/keyferry/recorded_flags_test.go cmd/keyferry && $(GO) test -count=1 ./cmd/keyferry'
	KEYFERRY_RECORD=$(OLD) KEYFERRY_OLD='$(OLD_DIR)/keyferry' $(GO) test -run '^TestRecordAnswers$$' -count=1 -timeout 30m ./cmd/keyferry

record-times: test-tools ## write the processor times of the last tests to .ci/times, which their report compares with
	bin/testrun record $(or $(wildcard $(RESULTS)/*.json),$(error There are no results: run make test-all first))

screenshots: deps-test ## the pictures of README.md and the guides to docs/images, from the demo, which must be healthy
	KEYFERRY_PICTURES=$(CURDIR)/docs/images $(GO) test -run '^TestPictures$$' -count=1 ./cmd/keyferry

all-screenshots: deps-test ## a picture of each page to screenshots/: light, dark and narrow
	mkdir -p screenshots
	KEYFERRY_SCREENSHOTS=$(CURDIR)/screenshots $(GO) test -run '^TestPagesInABrowser$$' -count=1 ./webconf

site: ## build the manual as static pages with search in site/
	rm -rf site && $(GO) run ./tools/site site

# Building Keyferry needs no Node.js: the results are committed. With an unchanged lock file, they come out the same.
assets: ## rebuild the font, icons and script libraries in assets/static from assets/vendor/package-lock.json (needs npm)
	cd assets/vendor && npm ci --ignore-scripts && npm run vendor
