KEYCLOAK_VERSION := 26.4.7
KEYCLOAK := $(TOOLS)/keycloak/$(KEYCLOAK_VERSION)
# Keycloak runs only briefly, so the optimizing compiler would cost more than it saves.
KEYCLOAK_JAVA := -Xmx1g -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Duser.home=$(KEYCLOAK)/home

SLOW += test-keycloak

.PHONY: test-keycloak
test-keycloak: build $(KEYCLOAK)/installed ## Sign in and connect at a real Keycloak
	$(GO_SUITE) -tags oauth,people -run TestKeycloak -exec "env -i 'PATH=$$PATH' HEXRD_BIN=$(TOOLS)/hexrd \
		HEXRD_OAUTH=$(TOOLS)/oauth HEXRD_KEYCLOAK=$(KEYCLOAK) 'JAVA_OPTS=$(KEYCLOAK_JAVA)' $(ISOLATED)" ./test/oauth

$(KEYCLOAK)/installed:
	rm -rf $(@D) && mkdir -p $(@D)/home
	mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy -DoutputDirectory=$(@D) \
		-Dartifact=org.keycloak:keycloak-quarkus-dist:$(KEYCLOAK_VERSION):tar.gz
	cd $(@D) && tar xzf *.tar.gz --strip-components 1 --no-same-owner && rm *.tar.gz
	env -i "PATH=$$PATH" HOME=$(@D)/home 'JAVA_OPTS=$(KEYCLOAK_JAVA)' $(ISOLATED) $(@D)/bin/kc.sh build --db dev-mem
	touch $@
