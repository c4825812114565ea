SLOW += test-people

# The namespace has only loopback, and Chromium gets an empty home and environment.
.PHONY: test-people
test-people: build chromium $(TOOLS)/oauth/installed ## Sign in at a real OpenID provider, and use the console
	$(GO_SUITE) -tags oauth,people -run TestSignIn -exec "env -i 'PATH=$$PATH' HEXRD_BIN=$(TOOLS)/hexrd HEXRD_OAUTH=$(TOOLS)/oauth $(ISOLATED)" ./test/oauth
