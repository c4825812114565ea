SLOW += test-soak

.PHONY: test-soak
test-soak: LIMIT = 3600
test-soak: ## Send 50,000 requests with early and late answers, directly and through a broker (SEED)
	$(GO_SUITE) -v -run '^TestSoak$$' ./broker -soak.requests 50000 -soak.seed $(SEED)
