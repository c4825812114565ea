test-slow: test-people

# The namespace has only loopback, and Chromium gets an empty home and environment.
.PHONY: test-people
test-people: build chromium $(TOOLS)/oauth/installed ## Sign in at a real OpenID provider, and use the console (needs Linux, micromamba, Node and Chromium)
	$(GO) test -vet=off -tags oauth,people -run TestSignIn -count=1 -exec "env -i 'PATH=$$PATH' HEXRD_BIN=$(TOOLS)/hexrd HEXRD_OAUTH=$(TOOLS)/oauth $(ISOLATED)" ./test/oauth
