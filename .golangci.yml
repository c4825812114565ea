version: "2"
run:
  timeout: 10m
linters:
  default: standard
  enable:
    - bodyclose
    - copyloopvar
    - depguard
    - errorlint
    - gosec
    - misspell
    - noctx
    - nolintlint
    - revive
    - unconvert
    - unparam
  settings:
    gosec:
      excludes: [G104, G115, G122, G204, G302, G304, G402, G404, G407, G702, G703, G705, G706]
    revive:
      rules:
        - name: exported
          disabled: true
    depguard:
      rules:
        fsm:
          files: ["**/fsm/*.go", "**/fsm/binding/*.go", "**/fsm/settings/*.go", "!$test"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/store, desc: "fsm imports audit, seal and fsmpb alone"}
            - {pkg: github.com/hexrdev/hexrd/node, desc: "fsm imports audit, seal and fsmpb alone"}
            - {pkg: github.com/hexrdev/hexrd/cluster, desc: "fsm imports audit, seal and fsmpb alone"}
            - {pkg: github.com/hexrdev/hexrd/api, desc: "fsm imports audit, seal and fsmpb alone"}
            - {pkg: github.com/hexrdev/hexrd/identity, desc: "fsm imports audit, seal and fsmpb alone"}
            - {pkg: github.com/hashicorp/raft, desc: fsm knows no raft}
            - {pkg: github.com/cockroachdb/pebble, desc: fsm knows no disk}
            - {pkg: math/rand, desc: fsm is deterministic}
            - {pkg: os, desc: fsm is deterministic}
        store:
          files: ["**/store/*.go", "!$test"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/node, desc: "store imports fsm, audit and seal"}
            - {pkg: github.com/hexrdev/hexrd/cluster, desc: "store imports fsm, audit and seal"}
            - {pkg: github.com/hexrdev/hexrd/api, desc: "store imports fsm, audit and seal"}
            - {pkg: github.com/hexrdev/hexrd/identity, desc: "store imports fsm, audit and seal"}
            - {pkg: github.com/hashicorp/raft, desc: store knows no raft}
        leaves:
          files: ["**/audit/*.go", "**/seal/*.go", "**/identity/*.go", "**/internal/frames/*.go", "**/internal/refusal/*.go", "!$test"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/fsm, desc: leaves import nothing of ours}
            - {pkg: github.com/hexrdev/hexrd/node, desc: leaves import nothing of ours}
            - {pkg: github.com/hexrdev/hexrd/cluster, desc: leaves import nothing of ours}
            - {pkg: github.com/hexrdev/hexrd/api, desc: leaves import nothing of ours}
        node:
          files: ["**/node/*.go"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/cluster, desc: server connects node and cluster}
            - {pkg: github.com/hexrdev/hexrd/api, desc: node imports fsm and seal}
            - {pkg: github.com/hexrdev/hexrd/identity, desc: node imports fsm and seal}
        raftlog:
          files: ["**/node/raftlog/*.go"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/node$, desc: raftlog imports seal and internal packages}
            - {pkg: github.com/hexrdev/hexrd/node/nodepb, desc: raftlog imports seal and internal packages}
            - {pkg: github.com/hexrdev/hexrd/store, desc: raftlog imports seal and internal packages}
            - {pkg: github.com/hexrdev/hexrd/fsm, desc: raftlog imports seal and internal packages}
            - {pkg: github.com/hexrdev/hexrd/audit, desc: raftlog imports seal and internal packages}
            - {pkg: github.com/hexrdev/hexrd/cluster, desc: raftlog imports seal and internal packages}
            - {pkg: github.com/hexrdev/hexrd/api, desc: raftlog imports seal and internal packages}
            - {pkg: github.com/hexrdev/hexrd/identity, desc: raftlog imports seal and internal packages}
            - {pkg: github.com/hexrdev/hexrd/server, desc: raftlog imports seal and internal packages}
        cluster:
          files: ["**/cluster/*.go"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/node, desc: server connects node and cluster}
            - {pkg: github.com/hexrdev/hexrd/fsm, desc: commands are opaque bytes in cluster}
            - {pkg: github.com/hexrdev/hexrd/api, desc: cluster imports clusterpb and internal/refusal}
            - {pkg: github.com/hexrdev/hexrd/identity, desc: server hands identity in}
        api:
          files: ["**/api/*.go", "!$test"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/node$, desc: server connects node and api}
            - {pkg: github.com/hexrdev/hexrd/store, desc: api sees the store through an interface of its own}
            - {pkg: github.com/hexrdev/hexrd/cluster, desc: server connects cluster and api}
            - {pkg: github.com/hexrdev/hexrd/identity, desc: server hands the peer in}
        parts of server:
          files: ["**/server/keyring/*.go", "**/server/membership/*.go", "!$test"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/server$, desc: server connects its parts}
            - {pkg: github.com/hexrdev/hexrd/api, desc: server connects its parts to the api}
            - {pkg: github.com/hexrdev/hexrd/identity, desc: server hands identity in}
        client:
          files: ["**/client/*.go"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/fsm, desc: the client imports api/hexr/v1 and internal/frames}
            - {pkg: github.com/hexrdev/hexrd/identity, desc: the client imports api/hexr/v1 and internal/frames}
        jepsen:
          files: ["**/jepsen/**/*.go"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/fsm, desc: "jepsen sees what clients see: client, audit and internal/dev"}
            - {pkg: github.com/hexrdev/hexrd/node, desc: "jepsen sees what clients see: client, audit and internal/dev"}
            - {pkg: github.com/hexrdev/hexrd/cluster, desc: "jepsen sees what clients see: client, audit and internal/dev"}
            - {pkg: github.com/hexrdev/hexrd/api$, desc: "jepsen sees what clients see: client, audit and internal/dev"}
            - {pkg: github.com/hexrdev/hexrd/seal, desc: "jepsen sees what clients see: client, audit and internal/dev"}
            - {pkg: github.com/hexrdev/hexrd/identity, desc: "jepsen sees what clients see: client, audit and internal/dev"}
            - {pkg: github.com/hexrdev/hexrd/server, desc: "jepsen sees what clients see: client, audit and internal/dev"}
        bench:
          files: ["**/internal/bench/**/*.go"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/fsm, desc: "the bench imports client, broker and internal/dev"}
            - {pkg: github.com/hexrdev/hexrd/node$, desc: "the bench imports client, broker and internal/dev"}
            - {pkg: github.com/hexrdev/hexrd/cluster, desc: "the bench imports client, broker and internal/dev"}
            - {pkg: github.com/hexrdev/hexrd/api$, desc: "the bench imports client, broker and internal/dev"}
        beside a cluster:
          files: ["**/broker/*.go", "**/internal/ui/*.go", "**/internal/program/*.go", "**/internal/auditreview/*.go", "!$test"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/fsm, desc: "they see what clients see: client, broker, audit and internal/dev"}
            - {pkg: github.com/hexrdev/hexrd/node$, desc: "they see what clients see: client, broker, audit and internal/dev"}
            - {pkg: github.com/hexrdev/hexrd/api$, desc: "they see what clients see: client, broker, audit and internal/dev"}
            - {pkg: github.com/hexrdev/hexrd/server, desc: "they see what clients see: client, broker, audit and internal/dev"}
        backup:
          files: ["**/internal/backup/*.go", "**/internal/bucket/*.go"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/server, desc: a backup is bytes to internal/backup}
            - {pkg: github.com/hexrdev/hexrd/node, desc: a backup is bytes to internal/backup}
            - {pkg: github.com/hexrdev/hexrd/seal, desc: a backup is bytes to internal/backup}
  exclusions:
    generated: lax
    rules:
      - {path: _test\.go, linters: [gosec, noctx]}
      - {path: internal/(program/run|dev/process)\.go, linters: [noctx], text: CommandContext} # they end their children themselves
    presets: [std-error-handling]
formatters:
  enable: [gofmt, goimports]
