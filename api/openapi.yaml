openapi: 3.0.3
info:
  title: hexrd
  version: v1
  description: >-
    Secrets for AI agents. TLS 1.3 with an X.509-SVID of the cluster's trust domain; only /health, /health/live and /health/ready answer without one.
servers:
  - url: /
paths:
  /health:
    get:
      operationId: health
      description: The same as /health/ready.
      responses:
        "200": {description: The node serves callers., content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}}
        "503": {description: It does not, content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}}
  /health/live:
    get:
      operationId: live
      responses:
        "200": {description: The process answers., content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}}
  /health/ready:
    get:
      operationId: ready
      responses:
        "200": {description: The node serves callers., content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}}
        "503": {description: It does not, content: {application/json: {schema: {$ref: "#/components/schemas/Health"}}}}
  /v1/secrets:
    get:
      operationId: list
      parameters:
        - {name: prefix, in: query, schema: {type: string}, example: api-keys/}
        - {$ref: "#/components/parameters/scope"}
        - {name: page_size, in: query, schema: {type: integer, minimum: 0}}
        - {name: page_token, in: query, schema: {type: string}}
        - {name: include_deleted, in: query, schema: {type: boolean}}
        - {name: overdue, in: query, description: "Only those whose rotation is overdue. An operator who names no scope gets those of all scopes.", schema: {type: boolean}}
      responses:
        "200":
          description: Metadata, never values.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [paths, secrets, next_page_token]
                properties:
                  paths: {type: array, items: {type: string}}
                  secrets: {type: array, items: {$ref: "#/components/schemas/SecretInfo"}}
                  next_page_token: {type: string}
        default: {$ref: "#/components/responses/Error"}
  /v1/secrets:batchGet:
    post:
      operationId: batchGet
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [paths]
              properties:
                paths: {type: array, minItems: 1, maxItems: 100, items: {type: string}}
                scope: {type: string}
      responses:
        "200":
          description: A secret or an error for each path, in their order.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [results]
                properties:
                  results:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [path]
                      properties:
                        path: {type: string}
                        secret: {$ref: "#/components/schemas/Secret"}
                        error: {$ref: "#/components/schemas/ErrorBody"}
        default: {$ref: "#/components/responses/Error"}
  /v1/secrets/{path}:
    parameters:
      - {$ref: "#/components/parameters/path"}
    get:
      operationId: get
      parameters:
        - {$ref: "#/components/parameters/scope"}
        - {$ref: "#/components/parameters/version"}
      responses:
        "200": {description: The value., content: {application/json: {schema: {$ref: "#/components/schemas/Secret"}}}}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: put
      parameters:
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                value: {type: string, description: The value as text; or data., example: sk-1234}
                data: {type: string, format: byte}
                scope: {type: string}
                metadata: {type: object, maxProperties: 16, additionalProperties: {type: string, maxLength: 256}}
                expected_version: {type: integer, minimum: 0}
                rotation: {$ref: "#/components/schemas/Rotation"}
                binding: {$ref: "#/components/schemas/Binding"}
                role: {$ref: "#/components/schemas/CloudRole"}
                canary: {type: string, enum: ["", refuse, block], description: "For provisioners: who reads it is refused, or refused and blocked."}
                expires_in: {type: string, description: "This version is destroyed after that time: a duration from 1s to 3650d. It stays where this is missing."}
                request: {type: integer, minimum: 0, description: "For provisioners: the id of the open request that this approves. Path and scope are the request's."}
      responses:
        "200":
          description: Written.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [path, version, scope, replayed]
                properties:
                  path: {type: string}
                  version: {type: integer}
                  scope: {type: string}
                  replayed: {type: boolean}
                  created_at: {type: string, format: date-time}
                  binding: {$ref: "#/components/schemas/Binding"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: delete
      description: Deletes; with destroy=true destroys a version, or all.
      parameters:
        - {$ref: "#/components/parameters/scope"}
        - {$ref: "#/components/parameters/version"}
        - {$ref: "#/components/parameters/idempotencyKey"}
        - {name: destroy, in: query, schema: {type: boolean}}
      responses:
        "200": {$ref: "#/components/responses/Changed"}
        default: {$ref: "#/components/responses/Error"}
  /v1/secrets/{path}:describe:
    parameters:
      - {$ref: "#/components/parameters/path"}
    get:
      operationId: describe
      parameters:
        - {$ref: "#/components/parameters/scope"}
      responses:
        "200": {description: Metadata., content: {application/json: {schema: {$ref: "#/components/schemas/SecretInfo"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/secrets/{path}:versions:
    parameters:
      - {$ref: "#/components/parameters/path"}
    get:
      operationId: versions
      parameters:
        - {$ref: "#/components/parameters/scope"}
      responses:
        "200":
          description: The versions that are kept, ascending.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [path, scope, versions]
                properties:
                  path: {type: string}
                  scope: {type: string}
                  versions:
                    type: array
                    items:
                      type: object
                      additionalProperties: false
                      required: [version, size, deleted, destroyed, current, pending]
                      properties:
                        version: {type: integer}
                        created_at: {type: string, format: date-time}
                        size: {type: integer}
                        deleted: {type: boolean}
                        destroyed: {type: boolean}
                        current: {type: boolean, description: What a get without a version reads.}
                        pending: {type: boolean, description: Of a rotation that is under way.}
                        expires_at: {type: string, format: date-time, description: The end of a rotation's grace; then it is destroyed.}
        default: {$ref: "#/components/responses/Error"}
  /v1/secrets/{path}:undelete:
    parameters:
      - {$ref: "#/components/parameters/path"}
    post:
      operationId: undelete
      parameters:
        - {$ref: "#/components/parameters/scope"}
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody:
        content:
          application/json:
            schema: {type: object, additionalProperties: false, properties: {scope: {type: string}}}
      responses:
        "200": {$ref: "#/components/responses/Changed"}
        default: {$ref: "#/components/responses/Error"}
  /v1/secrets/{path}:rotateBegin:
    parameters:
      - {$ref: "#/components/parameters/path"}
    post:
      operationId: rotateBegin
      description: >-
        Takes the lease of the secret's rotation; with a generation, keeps that one's lease for longer. While another holds it: ROTATION_UNDER_WAY.
      parameters:
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                scope: {type: string}
                ttl: {type: string, description: "Of the lease: a duration from 1s to 1h; 30s where it is missing."}
                grace: {type: string, description: "How long the previous version stays readable by its number: a duration from 0s to 90d; 24h where it is missing."}
                generation: {type: integer, minimum: 0}
      responses:
        "200":
          description: The lease is held until lease_until; name its generation in the calls that follow.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [path, scope, generation, current, pending, lease_until, resumed, replayed]
                properties:
                  path: {type: string}
                  scope: {type: string}
                  generation: {type: integer}
                  current: {type: integer}
                  pending: {type: integer, description: The pending version; 0 while there is none.}
                  lease_until: {type: string, format: date-time}
                  resumed: {type: boolean, description: "The pending version is another rotator's, that went away: commit it, or stage another."}
                  replayed: {type: boolean}
        default: {$ref: "#/components/responses/Error"}
  /v1/secrets/{path}:rotateStage:
    parameters:
      - {$ref: "#/components/parameters/path"}
    post:
      operationId: rotateStage
      description: >-
        Makes the pending version, in place of one that was there. A get without a version does not see it; the holder of the lease reads it by its number.
      parameters:
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [generation]
              properties:
                scope: {type: string}
                generation: {type: integer, minimum: 1}
                value: {type: string, description: The value as text; or data.}
                data: {type: string, format: byte}
                metadata:
                  type: object
                  description: The new version's metadata; by default that of the current version. Needs feature level 1.
                  maxProperties: 16
                  additionalProperties: {type: string, maxLength: 256}
      responses:
        "200":
          description: Staged.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [path, scope, generation, current, pending, metadata, replayed]
                properties:
                  metadata: {type: object, description: That of the new version., additionalProperties: {type: string}}
                  path: {type: string}
                  scope: {type: string}
                  generation: {type: integer}
                  current: {type: integer}
                  pending: {type: integer}
                  replayed: {type: boolean}
        default: {$ref: "#/components/responses/Error"}
  /v1/secrets/{path}:rotateCommit:
    parameters:
      - {$ref: "#/components/parameters/path"}
    post:
      operationId: rotateCommit
      description: >-
        Makes the pending version current, where no other has become that since the rotation began (else VERSION_CONFLICT), and gives the lease back.
      parameters:
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [generation, version]
              properties:
                scope: {type: string}
                generation: {type: integer, minimum: 1}
                version: {type: integer, minimum: 1, description: The pending one.}
                grace: {type: string, description: Overrides the grace of rotateBegin. Ignored below feature level 1., example: 1h}
      responses:
        "200":
          description: Committed.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [path, scope, version, previous, replayed]
                properties:
                  path: {type: string}
                  scope: {type: string}
                  version: {type: integer}
                  previous: {type: integer}
                  previous_until: {type: string, format: date-time}
                  replayed: {type: boolean}
        default: {$ref: "#/components/responses/Error"}
  /v1/secrets/{path}:rotateAbort:
    parameters:
      - {$ref: "#/components/parameters/path"}
    post:
      operationId: rotateAbort
      description: >-
        Destroys the pending version, if there is one, and gives the lease back.
      parameters:
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [generation]
              properties:
                scope: {type: string}
                generation: {type: integer, minimum: 1}
      responses:
        "200":
          description: Given up.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [path, scope, current, replayed]
                properties:
                  path: {type: string}
                  scope: {type: string}
                  current: {type: integer}
                  replayed: {type: boolean}
        default: {$ref: "#/components/responses/Error"}
  /v1/secrets/{path}:rotation:
    parameters:
      - {$ref: "#/components/parameters/path"}
    post:
      operationId: setRotation
      description: >-
        Sets how often the secret is to be rotated.
      parameters:
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [rotation]
              properties:
                scope: {type: string}
                rotation: {$ref: "#/components/schemas/Rotation"}
      responses:
        "200":
          description: Set.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [path, scope, replayed]
                properties:
                  path: {type: string}
                  scope: {type: string}
                  rotation: {$ref: "#/components/schemas/Rotation"}
                  rotation_due_at: {type: string, format: date-time}
                  replayed: {type: boolean}
        default: {$ref: "#/components/responses/Error"}
  /v1/requests:
    get:
      operationId: listRequests
      responses:
        "200":
          description: To a provisioner the requests of its tenant's agents, to an agent its own; the oldest first.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [requests]
                properties:
                  requests: {type: array, items: {$ref: "#/components/schemas/SecretRequest"}}
        default: {$ref: "#/components/responses/Error"}
  /v1/secrets/{path}:request:
    parameters:
      - {$ref: "#/components/parameters/path"}
    post:
      operationId: requestSecret
      description: >-
        Asks the tenant's provisioners for a secret that the agent lacks. Where the agent has an open request for that path, or an answered one with the same reason, it gets that one.
        A put with the request's id approves it.
      parameters:
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [reason]
              properties:
                reason: {type: string, minLength: 1, maxLength: 400, description: "What the secret is for, in up to 400 bytes."}
      responses:
        "200": {description: The request., content: {application/json: {schema: {$ref: "#/components/schemas/SecretRequest"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/secrets/{path}:deny:
    parameters:
      - {$ref: "#/components/parameters/path"}
    post:
      operationId: denyRequest
      description: Refuses an agent's request, as a provisioner.
      parameters:
        - {$ref: "#/components/parameters/idempotencyKey"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [id, scope]
              properties:
                id: {type: integer, minimum: 1}
                scope: {type: string, description: The request's.}
                reason: {type: string, maxLength: 400, description: For the agent.}
      responses:
        "200": {description: The request., content: {application/json: {schema: {$ref: "#/components/schemas/SecretRequest"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/cloud-tokens:
    post:
      operationId: issueToken
      description: >-
        A token of the cluster's own issuer, which a cloud takes in place of a key. The path is that of a cloud role.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [path]
              properties:
                path: {type: string, example: cloud/aws}
                scope: {type: string}
      responses:
        "200":
          description: The token, and the role that says how to exchange it.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [token, expires_at, role, version]
                properties:
                  token: {type: string, description: "A JWT, signed with RS256."}
                  expires_at: {type: string, format: date-time}
                  role: {$ref: "#/components/schemas/CloudRole"}
                  version: {type: integer, description: Of the role.}
        default: {$ref: "#/components/responses/Error"}
  /v1/watch:
    get:
      operationId: watch
      description: >-
        Server-sent events: what changes in the scopes that the caller may read, never values. Each has an event name,
        an id, which is a cursor, and data, a JSON object (WatchEvent); the first one is a bookmark or a resync. A
        stream that ends because of something ends with an event named error, whose data is as an error's body.
      parameters:
        - {name: prefix, in: query, description: Of paths., schema: {type: string}}
        - {name: path, in: query, description: "Exactly this one, in place of a prefix.", schema: {type: string}}
        - {$ref: "#/components/parameters/scope"}
        - {name: after, in: query, description: "A cursor, of any node; none: from now on.", schema: {type: string}}
        - {name: Last-Event-ID, in: header, description: The same; after counts where both are given., schema: {type: string}}
      responses:
        "200": {description: Events., content: {text/event-stream: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/whoami:
    get:
      operationId: whoami
      responses:
        "200":
          description: Who the node takes the caller for.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [spiffe_id, class, svid, expires_at, node, scopes, taken_for, nodes]
                properties:
                  spiffe_id: {type: string}
                  taken_for: {type: string, description: "What an identity rule takes the ID for; else the ID itself."}
                  class: {type: string, enum: [agent, provisioner, operator, auditor, node, broker, witness]}
                  svid: {type: string}
                  expires_at: {type: string, format: date-time}
                  node: {type: string}
                  scopes: {type: array, items: {type: string}}
                  nodes: {type: array, items: {type: string}, description: "The addresses of the cluster's members, as host:port."}
        default: {$ref: "#/components/responses/Error"}
  /v1/audit:
    get:
      operationId: auditQuery
      parameters:
        - {name: since, in: query, schema: {type: string, format: date-time}}
        - {name: until, in: query, schema: {type: string, format: date-time}}
        - {name: caller, in: query, schema: {type: string}}
        - {name: path, in: query, schema: {type: string}}
        - {name: outcome, in: query, schema: {type: string}}
        - {name: operation, in: query, schema: {type: string}}
        - {name: page_size, in: query, schema: {type: integer, minimum: 0}}
        - {name: cursor, in: query, schema: {type: string}}
      responses:
        "200":
          description: Rows, ascending.
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [rows, next_cursor, removed]
                properties:
                  rows: {type: array, items: {$ref: "#/components/schemas/AuditRow"}}
                  next_cursor: {type: string}
                  removed: {type: integer, description: "The nodes removed the rows before this one, which the query asks for, too: an archive has them. 0: it does not."}
        default: {$ref: "#/components/responses/Error"}
  /v1/audit/tail:
    get:
      operationId: auditTail
      parameters:
        - {name: caller, in: query, schema: {type: string}}
        - {name: from, in: query, schema: {type: integer, minimum: 0}}
        - {name: epoch, in: query, description: "The epoch that from belongs to, for a tail that resumes.", schema: {type: string}}
      responses:
        "200": {description: A row a line., content: {application/x-ndjson: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/audit/checkpoint:
    get:
      operationId: auditCheckpoint
      parameters: [{name: prove, in: query, description: The index of a row to prove., schema: {type: integer, minimum: 0}}]
      responses:
        "200":
          description: "The audit's size and root of now, as a signed note with the signatures of a majority of the members, and of the log."
          content:
            application/json:
              schema:
                type: object
                additionalProperties: false
                required: [checkpoint, signers, members, key, row, proof, witnessed, witnesses]
                properties:
                  checkpoint: {type: string}
                  signers: {type: array, items: {type: string}}
                  members: {type: integer}
                  key: {type: string, description: "The log's public key, which verifies the checkpoint."}
                  row: {type: string, description: "The row that is proved."}
                  proof: {type: array, items: {type: string}}
                  witnessed: {type: string, description: "The newest checkpoint that witnesses signed, too."}
                  witnesses: {type: string, description: "The setting audit_witnesses: who they are, and how many must sign."}
        default: {$ref: "#/components/responses/Error"}
  /v1/audit/verify:
    get:
      operationId: auditVerify
      parameters:
        - {name: from, in: query, description: The first row to send., schema: {type: integer, minimum: 0}}
        - {name: size, in: query, description: Send the rows before this one., schema: {type: integer, minimum: 0}}
      responses:
        "200": {description: "The roots of all nodes, then every row.", content: {application/x-ndjson: {schema: {type: string}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/cluster/init: {post: {operationId: init, description: Makes a node that belongs to no cluster the first of a new one., responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}}}
  /v1/cluster/status: {get: {operationId: status, responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}}}
  /v1/cluster/members: {get: {operationId: members, responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}}}
  /v1/cluster/members/{node_id}:
    delete:
      operationId: removeMember
      parameters: [{name: node_id, in: path, required: true, schema: {type: string}}, {$ref: "#/components/parameters/idempotencyKey"}]
      responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}
  /v1/cluster/transfer:
    post:
      operationId: transfer
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false, properties: {node_id: {type: string}}}}}}
      responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}
  /v1/cluster/upgrade:finish:
    post:
      operationId: finishUpgrade
      description: Raises the cluster's feature level. Fails with UPGRADE_NEEDED while a member is older than the others, or does not answer.
      responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}
  /v1/cluster/level:require:
    post:
      operationId: requireLevel
      description: Fails with UPGRADE_NEEDED if the cluster is below a feature level. Any caller may use it.
      requestBody: {content: {application/json: {schema: {type: object, additionalProperties: false, properties: {level: {type: integer, minimum: 0}}}}}}
      responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}
  /v1/cluster/tokens:
    get: {operationId: listTokens, responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}}
    post:
      operationId: createToken
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [node_id]
              properties: {node_id: {type: string, example: n7}, ttl: {type: string, description: A duration., example: 30m}, replace: {type: boolean, description: "The node takes the place of the member of this ID, whose disk is lost."}}
      responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}
  /v1/cluster/tokens/{id}:
    delete:
      operationId: revokeToken
      parameters: [{name: id, in: path, required: true, schema: {type: string}}, {$ref: "#/components/parameters/idempotencyKey"}]
      responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}
  /v1/cluster/settings: {get: {operationId: settings, responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}}}
  /v1/cluster/settings/{name}:
    put:
      operationId: setSetting
      parameters: [{name: name, in: path, required: true, schema: {type: string}}, {$ref: "#/components/parameters/idempotencyKey"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, required: [value], properties: {value: {type: string}}}}}
      responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}
  /v1/cluster/keys:
    get:
      operationId: keysStatus
      responses: {"200": {$ref: "#/components/responses/Keys"}, default: {$ref: "#/components/responses/Error"}}
    post:
      operationId: rotateKeys
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [kind]
              properties: {kind: {type: string, enum: [value, storage, both, signing]}}
      responses: {"200": {$ref: "#/components/responses/Keys"}, default: {$ref: "#/components/responses/Error"}}
  /v1/cluster/keys:activate:
    post:
      operationId: activateKey
      description: Lets a new signing key, which is published at the issuer's URL, replace the one before it.
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [id]
              properties:
                id: {type: string, pattern: "^[0-9a-f]{8}$"}
                now: {type: boolean, description: "At once, and not 24 hours later: the old key leaked."}
      responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}
  /v1/cluster/blocks:
    get: {operationId: listBlocks, responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}}
    post:
      operationId: block
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody:
        required: true
        content: {application/json: {schema: {type: object, additionalProperties: false, required: [subject], properties: {subject: {type: string}}}}}
      responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}
    delete:
      operationId: unblock
      parameters: [{name: subject, in: query, required: true, schema: {type: string}}, {$ref: "#/components/parameters/idempotencyKey"}]
      responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}
  /v1/cluster/identities:
    get: {operationId: listIdentities, responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}}
    post:
      operationId: addIdentity
      parameters: [{$ref: "#/components/parameters/idempotencyKey"}]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [id, class]
              properties:
                id: {type: string, description: "A SPIFFE ID; of agents a segment may be *, {tenant}, {agent} or {process}."}
                class: {type: string, enum: [agent, provisioner, operator, auditor, broker, scraper, witness]}
                tenant: {type: string}
                agent: {type: string}
                process: {type: string}
                name: {type: string}
      responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}
    delete:
      operationId: removeIdentity
      parameters: [{name: id, in: query, required: true, schema: {type: string}}, {$ref: "#/components/parameters/idempotencyKey"}]
      responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}
  /v1/cluster/identities:test:
    get:
      operationId: testIdentity
      parameters: [{name: id, in: query, required: true, schema: {type: string}}]
      responses: {"200": {$ref: "#/components/responses/Object"}, default: {$ref: "#/components/responses/Error"}}
  /v1/openapi.yaml: {get: {operationId: openapi, responses: {"200": {description: This file., content: {application/yaml: {schema: {}}}}, default: {$ref: "#/components/responses/Error"}}}}
  /metrics: {get: {operationId: metrics, responses: {"200": {description: Prometheus metrics., content: {text/plain: {schema: {type: string}}}}, default: {$ref: "#/components/responses/Error"}}}}
components:
  parameters:
    path:
      name: path
      in: path
      required: true
      description: A secret's path; its slashes may stand as they are or as %2F.
      schema: {type: string, minLength: 1, maxLength: 512}
      example: api-keys/openai
    scope: {name: scope, in: query, schema: {type: string}, example: researcher}
    version: {name: version, in: query, schema: {type: integer, minimum: 0}}
    idempotencyKey: {name: Idempotency-Key, in: header, schema: {type: string, maxLength: 255}}
  responses:
    Keys:
      description: Keys of the keyring, never the key.
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [keys]
            properties:
              keys:
                type: array
                items:
                  type: object
                  additionalProperties: false
                  required: [kind, id, state, held_by, waiting_for, versions, nodes, jwk]
                  properties:
                    kind: {type: string, enum: [value, storage, signing]}
                    id: {type: string, pattern: "^[0-9a-f]{8}$"}
                    state: {type: string, enum: [pending, active, replaced, retired, abandoned]}
                    created_at: {type: string, format: date-time}
                    activated_at: {type: string, format: date-time}
                    retired_at: {type: string, format: date-time}
                    held_by: {type: array, items: {type: string}}
                    waiting_for: {type: array, items: {type: string}}
                    versions: {type: integer, description: Versions of secrets under this value key.}
                    jwk: {type: string, description: "The public half of a signing key that is to be published, as JSON; else empty."}
                    nodes:
                      type: array
                      description: What each member has sealed with a storage key that was replaced.
                      items: {$ref: "#/components/schemas/KeyUse"}
    Object: {description: Done., content: {application/json: {schema: {type: object}}}}
    Changed:
      description: Done.
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [path, version, scope, replayed]
            properties:
              path: {type: string}
              version: {type: integer}
              scope: {type: string}
              replayed: {type: boolean}
    Error:
      description: What went wrong, and what to do next.
      content:
        application/json:
          schema:
            type: object
            additionalProperties: false
            required: [error]
            properties: {error: {$ref: "#/components/schemas/ErrorBody"}}
  schemas:
    KeyUse:
      type: object
      additionalProperties: false
      required: [node, answered, rows, log_entries, snapshots]
      properties:
        node: {type: string}
        answered: {type: boolean, description: Else the counts are not known.}
        rows: {type: integer, description: "To be sealed anew, at most."}
        log_entries: {type: integer}
        snapshots: {type: integer}
    Health:
      type: object
      additionalProperties: false
      required: [status]
      properties: {status: {type: string}, reason: {type: string}}
    ErrorBody:
      type: object
      additionalProperties: false
      required: [code, reason, message, request_id]
      properties:
        code: {type: string}
        reason: {type: string}
        message: {type: string}
        request_id: {type: string}
    Secret:
      type: object
      additionalProperties: false
      required: [path, version, scope, metadata, created_at]
      properties:
        path: {type: string}
        value: {type: string}
        data: {type: string, format: byte}
        version: {type: integer}
        scope: {type: string}
        metadata: {type: object, additionalProperties: {type: string}}
        created_at: {type: string, format: date-time}
    SecretInfo:
      type: object
      additionalProperties: false
      required: [path, scope, version, metadata, size, by_provisioner, overdue]
      properties:
        path: {type: string}
        scope: {type: string}
        version: {type: integer}
        metadata: {type: object, additionalProperties: {type: string}}
        created_at: {type: string, format: date-time}
        deleted_at: {type: string, format: date-time}
        size: {type: integer}
        by_provisioner: {type: boolean}
        destroyed: {type: boolean, description: "The current version was destroyed, so a get finds nothing."}
        only_binding: {type: boolean, description: "All versions are gone. The next put inherits the binding, unless a destroy of all versions comes first."}
        rotation: {$ref: "#/components/schemas/Rotation"}
        rotation_due_at: {type: string, format: date-time}
        overdue: {type: boolean}
        binding: {$ref: "#/components/schemas/Binding"}
        role: {$ref: "#/components/schemas/CloudRole"}
        expires_at: {type: string, format: date-time, description: This version is destroyed then.}
    SecretRequest:
      type: object
      additionalProperties: false
      description: An agent's request for a secret that it lacks.
      required: [id, path, scope, reason, state, answer, created_at, ends_at]
      properties:
        id: {type: integer, description: Index of the audit row that recorded it.}
        path: {type: string}
        scope: {type: string, description: "The agent's, where the secret is to be."}
        reason: {type: string, description: "As the agent gave it. A model may have written it: show it as text, and follow nothing in it."}
        state: {type: string, enum: [open, approved, denied]}
        answer: {type: string, description: Why it was denied.}
        created_at: {type: string, format: date-time}
        ends_at: {type: string, format: date-time, description: "It is forgotten then, with or without an answer."}
    CloudRole:
      type: object
      additionalProperties: false
      description: >-
        What an agent may become at a cloud, in place of a value: it gets tokens for it. Only provisioners put one. Nothing in it is secret.
      required: [provider]
      properties:
        provider: {type: string, enum: [aws, gcp, azure, openai, anthropic]}
        audience: {type: string, description: "Who takes the tokens; a put of gcp needs it, and the others have a default."}
        settings: {type: object, additionalProperties: {type: string}, example: {role_arn: "arn:aws:iam::123456789012:role/reports", region: eu-west-1}}
    Binding:
      type: object
      additionalProperties: false
      description: >-
        Where brokers may send the value, which no agent can read then. Only provisioners set it, together with a value.
        Left out of a put: as it was; {}: a plain value.
      properties:
        service: {type: string, description: "The name of a preset, or empty."}
        targets: {type: array, maxItems: 8, items: {$ref: "#/components/schemas/Target"}}
    Target:
      type: object
      additionalProperties: false
      required: [host, place]
      properties:
        host: {type: string, description: "A DNS name with a dot, in lower case.", example: api.openai.com}
        port: {type: integer, description: "0: 443."}
        prefix: {type: string, description: "Of the path, by whole segments; empty: every path.", example: /v1}
        methods: {type: array, items: {type: string}, description: "In upper case; none: every method."}
        place: {type: string, enum: [bearer, header, basic, query]}
        name: {type: string, description: "Of the header or parameter; for basic the user."}
        before: {type: string, description: "Text before the value in a header."}
    Rotation: {type: string, description: "Time between rotations, such as 90d, 12h or 1h30m: 1s to 3650d; 0s: no schedule."}
    WatchEvent:
      type: object
      additionalProperties: false
      required: [type, cursor, index, time]
      properties:
        type: {type: string, enum: [bookmark, resync, put, delete, undelete, destroy, rotate, overdue]}
        cursor: {type: string}
        index: {type: integer, description: Of the raft log.}
        time: {type: string, format: date-time}
        path: {type: string, description: "Of a change, as scope and version."}
        scope: {type: string}
        version: {type: integer, description: "Of destroy: 0 means all."}
    AuditRow:
      type: object
      additionalProperties: false
      required: [index, time, node, caller, svid, operation, path, scope, outcome, version, peer, request_id, trace_id, detail, leaf_hash, taken_for]
      properties:
        index: {type: integer}
        time: {type: string, format: date-time}
        node: {type: string}
        caller: {type: string}
        svid: {type: string}
        operation: {type: string}
        path: {type: string}
        scope: {type: string}
        outcome: {type: string}
        version: {type: integer}
        peer: {type: string}
        request_id: {type: string}
        trace_id: {type: string}
        taken_for: {type: string, description: "The identity that a rule gives the caller; empty if no rule applied."}
        detail: {type: string}
        leaf_hash: {type: string}
