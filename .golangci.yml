version: "2"
run:
  timeout: 20m
  build-tags: [browser, clients, compat, oauth, people]
linters:
  default: standard
  enable:
    - bodyclose
    - copyloopvar
    - depguard
    - errorlint
    - forbidigo
    - gosec
    - misspell
    - noctx
    - nolintlint
    - revive
    - unconvert
    - unparam
  settings:
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^raftfix\.Instance\.(Apply|ApplyLog|Barrier|AddVoter|AddNonvoter|RemoveServer|DemoteVoter)$
          msg: append through node/appender.go, so that a hand-over can pause it
    gosec:
      excludes: [G104, G115, G122, G204, G302, G304, G402, G404, G407, G702, G703, G705, G706]
    revive:
      rules:
        - name: exported
          disabled: true
    depguard: # of our own packages, each part may import only what its allow list names
      rules:
        harness:
          files: ["$all", "!$test", "!**/internal/testcluster/*.go"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/internal/testcluster, desc: "it imports server, and is for tests"}
        fsm:
          files: ["**/fsm/*.go", "**/fsm/binding/*.go", "**/fsm/settings/*.go", "!$test"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/fsm/, github.com/hexrdev/hexrd/audit, github.com/hexrdev/hexrd/seal, github.com/hexrdev/hexrd/internal/protofield, github.com/hexrdev/hexrd/internal/lazyregexp, github.com/hexrdev/hexrd/internal/oidcid]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "fsm imports audit and seal"}
            - {pkg: github.com/hashicorp/raft, desc: fsm knows no raft}
            - {pkg: github.com/cockroachdb/pebble, desc: fsm knows no disk}
            - {pkg: math/rand, desc: fsm is deterministic}
            - {pkg: os, desc: fsm is deterministic}
        store:
          files: ["**/store/*.go", "!$test"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/store/, github.com/hexrdev/hexrd/fsm, github.com/hexrdev/hexrd/audit, github.com/hexrdev/hexrd/seal, github.com/hexrdev/hexrd/internal/]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "store imports fsm, audit and seal"}
            - {pkg: github.com/hashicorp/raft, desc: store knows no raft}
        leaves:
          files: ["**/audit/*.go", "**/seal/*.go", "**/identity/*.go", "**/internal/frames/*.go", "**/internal/refusal/*.go", "!$test"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/seal/sealpb, github.com/hexrdev/hexrd/internal/]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "leaves import only internal packages"}
        node:
          files: ["**/node/*.go"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/node/, github.com/hexrdev/hexrd/cluster/clusterpb, github.com/hexrdev/hexrd/store, github.com/hexrdev/hexrd/fsm, github.com/hexrdev/hexrd/audit, github.com/hexrdev/hexrd/seal, github.com/hexrdev/hexrd/internal/]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "node imports store, fsm, audit, seal and the peers' messages; server connects it to the rest"}
        raftfix:
          files: ["**/node/internal/raftfix/*.go"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/node/raftlog, github.com/hexrdev/hexrd/internal/]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "raftfix imports raftlog, and knows nothing about what the log contains"}
        raftlog:
          files: ["**/node/raftlog/*.go"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/node/raftlog/, github.com/hexrdev/hexrd/seal, github.com/hexrdev/hexrd/internal/]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "raftlog imports seal"}
        succession:
          files: ["**/node/internal/succession/*.go", "**/internal/disktime/*.go", "!$test"]
          list-mode: strict
          allow: [cmp, slices, time, github.com/hexrdev/hexrd/internal/clockskew, github.com/hexrdev/hexrd/internal/disktime, github.com/hexrdev/hexrd/internal/vitals]
        vitals:
          files: ["**/internal/vitals/*.go", "!$test"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/cluster/clusterpb, github.com/hexrdev/hexrd/fsm/fsmpb, github.com/hexrdev/hexrd/internal/]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "vitals is below node and server, and imports only their messages"}
        cluster:
          files: ["**/cluster/*.go"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/cluster/, github.com/hexrdev/hexrd/internal/]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "commands are opaque bytes in cluster; server connects it to the rest"}
        api:
          files: ["**/api/*.go", "**/api/fields/*.go", "**/api/internal/**/*.go", "**/api/ratelimit/*.go", "!$test"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/api/, github.com/hexrdev/hexrd/fsm, github.com/hexrdev/hexrd/audit, github.com/hexrdev/hexrd/seal, github.com/hexrdev/hexrd/internal/]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "api sees the node and the store through interfaces of its own"}
        parts of server:
          files: ["**/server/keyring/*.go", "**/server/membership/*.go", "!$test"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/server/unseal, github.com/hexrdev/hexrd/server/internal/standing, github.com/hexrdev/hexrd/cluster, github.com/hexrdev/hexrd/node, github.com/hexrdev/hexrd/store, github.com/hexrdev/hexrd/fsm, github.com/hexrdev/hexrd/audit, github.com/hexrdev/hexrd/seal, github.com/hexrdev/hexrd/internal/]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "server connects its parts to each other, to api and to identity"}
        fresh reports:
          files: ["**/server/membership/*.go", "**/server/internal/standing/*.go", "!$test"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/internal/vitals, desc: "a change of the members asks for fresh reports, and never reads the table"}
        client:
          files: ["**/client/*.go", "!$test"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/api/hexr/v1, github.com/hexrdev/hexrd/internal/certpem, github.com/hexrdev/hexrd/internal/frames, github.com/hexrdev/hexrd/internal/sleep, github.com/hexrdev/hexrd/internal/textfile]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "the client imports api/hexr/v1 and internal/frames"}
        server:
          files: ["**/server/*.go", "!$test"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/client, desc: "a node is not a client"}
            - {pkg: github.com/hexrdev/hexrd/broker, desc: "a node is not a client"}
        helpers:
          files: ["**/internal/bounded/*.go", "**/internal/broadcast/*.go", "**/internal/clockskew/*.go", "**/internal/datadir/*.go", "**/internal/durable/*.go", "**/internal/fault/*.go", "**/internal/handshakes/*.go", "**/internal/protofield/*.go", "**/internal/quiet/*.go", "**/internal/sleep/*.go", "**/internal/tasks/*.go", "**/internal/textfile/*.go", "**/internal/uncached/*.go", "**/internal/unixsocket/*.go", "!$test"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/internal/bounded, github.com/hexrdev/hexrd/internal/fault, github.com/hexrdev/hexrd/internal/quiet, github.com/hexrdev/hexrd/internal/sleep]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "anything may import a helper, so it imports only bounded, fault, quiet and sleep"}
        beside a cluster:
          files: ["**/broker/*.go", "**/broker/*/*.go", "**/broker/internal/**/*.go", "**/jepsen/*.go", "**/jepsen/**/*.go", "**/test/bench/**/*.go", "**/internal/bench/*.go", "**/internal/dev/*.go", "**/internal/issuer/*.go", "**/cmd/hexrd/internal/**/*.go", "!**/certdir/*.go", "!**/run/hide/request.go", "!$test"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/api/hexr/v1, github.com/hexrdev/hexrd/client, github.com/hexrdev/hexrd/broker, github.com/hexrdev/hexrd/audit, github.com/hexrdev/hexrd/jepsen/, github.com/hexrdev/hexrd/test/bench/internal/, github.com/hexrdev/hexrd/cmd/hexrd/internal/, github.com/hexrdev/hexrd/internal/]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "they see what clients see"}
        the agent's side:
          files: ["**/broker/*/*.go", "**/broker/internal/**/*.go", "**/cmd/hexrd/internal/**/*.go", "!**/run/hide/request.go", "!$test"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/broker$, desc: "broker holds keys; hide, which has them already, only rehearses with it"}
            - {pkg: github.com/hexrdev/hexrd/broker/internal/tokens, desc: "it holds access tokens"}
            - {pkg: github.com/hexrdev/hexrd/broker/internal/h2pool, desc: "it sends requests with keys"}
        hide:
          files: ["**/run/hide/request.go"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/fsm/binding, github.com/hexrdev/hexrd/fsm/fsmpb, github.com/hexrdev/hexrd/api/hexr/v1, github.com/hexrdev/hexrd/client, github.com/hexrdev/hexrd/broker, github.com/hexrdev/hexrd/cmd/hexrd/internal/, github.com/hexrdev/hexrd/internal/]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "hide sees what clients see, and asks fsm/binding which requests a cluster would allow"}
        below run:
          files: ["**/cmd/hexrd/internal/**/*.go", "!**/cmd/hexrd/internal/run/**", "!$test"]
          deny:
            - {pkg: github.com/hexrdev/hexrd/cmd/hexrd/internal/run, desc: "run uses the other groups, and only commands use run"}
        certdir:
          files: ["**/certdir/*.go", "!$test"]
          list-mode: lax
          allow: [github.com/hexrdev/hexrd/fsm$, github.com/hexrdev/hexrd/api/hexr/v1, github.com/hexrdev/hexrd/cmd/hexrd/internal/yamlfile, github.com/hexrdev/hexrd/internal/]
          deny:
            - {pkg: github.com/hexrdev/hexrd, desc: "certdir works without a cluster, and asks fsm which IDs a cluster accepts"}
  exclusions:
    generated: lax
    rules:
      - {path: _test\.go, linters: [forbidigo, gosec, noctx]}
      - {path: node/appender\.go, linters: [forbidigo]}
      - {path: internal/dev/process\.go, linters: [noctx], text: CommandContext} # it ends its children itself
      - {path: test/bench/tables/report\.go, linters: [gosec], text: G306} # everybody may read a report
    presets: [std-error-handling]
formatters:
  enable: [gofmt, goimports]
issues:
  max-same-issues: 0
  max-issues-per-linter: 0
