## The parts of make lint

# Its version stays until somebody changes it: another one finds other things. .ci/run has it run beside the tests.
STATICCHECK_VERSION := v0.8.2
STATICCHECK         := bin/staticcheck-$(STATICCHECK_VERSION)/staticcheck

staticcheck: deps-build $(STATICCHECK) ## staticcheck, which it installs in bin/
	nice -n 19 $(STATICCHECK) ./...

$(STATICCHECK):
	GOBIN="$(CURDIR)/$(@D)" .ci/retry $(GO) install honnef.co/go/tools/cmd/staticcheck@$(STATICCHECK_VERSION)

# .ci/run begins with this. On a machine that the tests keep busy, a download can miss its time limit.
downloads: bin/gotestsum $(STATICCHECK)
	.ci/retry $(GO) mod download

vet: deps-build ## go vet, gofmt and our rules of style
	nice -n 10 $(GO) vet ./...
	$(GO) run -buildvcs=false ./tools/style
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo "gofmt would change:"; gofmt -l $$(git ls-files '*.go'); exit 1; }
