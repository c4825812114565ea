test-slow: test-soak

.PHONY: test-soak
test-soak: ## Send 50,000 requests with early and late answers, directly and through a broker (SEED)
	$(GO) test -vet=off -count=1 -timeout 60m -v -run '^TestSoak$$' ./broker -soak.requests 50000 -soak.seed $(SEED)
