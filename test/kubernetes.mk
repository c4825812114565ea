SLOW += test-kubernetes

# Fails where containers cannot run. make test-slow recognizes the message, and lists the suite as skipped.
REQUIRE_CONTAINERS = why=$$(deploy/check/kubelet.sh $(TOOLS)/kubelet check 2>&1) || { echo "$@ cannot run: $$why"; exit 1; }

.PHONY: test-kubernetes
test-kubernetes: ## Run the chart on real pods, without SPIRE, with it, and upgraded (IDENTITY=spire, STEPS, DNS_CACHE=30)
	@$(REQUIRE_CONTAINERS)
	$(MAKE) image-for-tests $(TOOLS)/crew/built $(SPIRE)/installed $(TOOLS)/prometheus/installed $(RELEASES)/$(LAST_RELEASE)/hexrd
	deploy/check/pods.sh $(TOOLS) $(SPIRE) $(RELEASES)/$(LAST_RELEASE) '$(IDENTITY)' $(STEPS)

$(TOOLS)/prometheus/installed:
	$(call UNPACK,prometheus,^$$)
	touch $@

# The image of the guide's agent. Its Python and its packages are fetched first, so that the build needs no network.
$(TOOLS)/crew/built: $(TOOLS)/wheel/built deploy/check/crew-image.sh deploy/kubernetes/crew/Containerfile deploy/kubernetes/crew/crew.py
	rm -rf $(@D)
	micromamba create -y -q -p $(@D)/root/usr/local --relocate-prefix /usr/local --always-copy -c conda-forge python=3.15 pip
	$(@D)/root/usr/local/bin/python -m pip download -q --only-binary :all: -d $(@D)/index "$$(ls $(TOOLS)/wheel/*.whl)[openai]"
	$(HARNESS)/loopback.sh deploy/check/crew-image.sh $(@D) $(TOOLS)/wheel
	touch $@
