SWTPM := $(TOOLS)/swtpm

.PHONY: test-tpm
test-tpm: $(SWTPM)/installed ## Unseal a node's key with an emulated TPM
	libraries=$$(echo $(SWTPM)/usr/lib/*-linux-gnu) && $(GO_SUITE) -run '^TestTPM$$' \
		-exec "env -i 'PATH=$(SWTPM)/usr/bin:$$PATH' LD_LIBRARY_PATH=$$libraries:$$libraries/swtpm $(ISOLATED)" ./server/keyring

$(SWTPM)/installed:
	$(call UNPACK,swtpm,tpm)
	touch $@
