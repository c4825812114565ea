SLOW += test-kubernetes

# Fails where containers cannot run. make test-slow recognizes the message, and lists the suite as skipped.
REQUIRE_CONTAINERS = why=$$(deploy/check/kubelet.sh $(TOOLS)/kubelet check 2>&1) || { echo "$@ cannot run: $$why"; exit 1; }

.PHONY: test-kubernetes
test-kubernetes: ## Run the chart on real pods through failures and an upgrade (DNS_CACHE=30)
	@$(REQUIRE_CONTAINERS)
	$(MAKE) image
	deploy/check/pods.sh $(TOOLS)/kubelet $(TOOLS)/image/hexrd
