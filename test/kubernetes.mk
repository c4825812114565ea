test-slow: test-kubernetes

.PHONY: test-kubernetes
test-kubernetes: ## Run the chart on real pods through failures and an upgrade (needs root, Debian 12 and cgroup v1; DNS_CACHE=30)
	@if why=$$(deploy/check/kubelet.sh $(TOOLS)/kubelet check 2>&1); then \
		$(MAKE) image && deploy/check/pods.sh $(TOOLS)/kubelet $(TOOLS)/image/hexrd; \
	else echo "SKIPPED: $$why"; fi
