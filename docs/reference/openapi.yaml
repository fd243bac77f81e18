openapi: 3.1.0
info:
  title: kvd HTTP API
  version: "1"
  description: >-
    Keys, change events, cluster management, backups and monitoring. Every member serves every
    route. Tests/Process/http/openapi.py checks this file against a running cluster.
  license: {name: Apache-2.0, identifier: Apache-2.0}
servers:
  - url: http://localhost:8080
security:
  - basic: []
  - bearer: []
  - {}
paths:
  /v1/kv/{key}:
    parameters:
      - name: key
        in: path
        required: true
        description: A key, percent-encoded.
        schema: {type: string, minLength: 1}
      - $ref: "#/components/parameters/db"
    get:
      operationId: getKey
      summary: Read a string value.
      parameters:
        - $ref: "#/components/parameters/consistency"
      responses:
        "200":
          description: The value.
          headers:
            X-KV-Revision: {$ref: "#/components/headers/X-KV-Revision"}
            X-KV-TTL: {$ref: "#/components/headers/X-KV-TTL"}
          content:
            application/octet-stream: {}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
    head:
      operationId: headKey
      summary: Read the length, revision and TTL of a string value.
      parameters:
        - $ref: "#/components/parameters/consistency"
      responses:
        "200":
          description: The key exists.
          headers:
            X-KV-Revision: {$ref: "#/components/headers/X-KV-Revision"}
            X-KV-TTL: {$ref: "#/components/headers/X-KV-TTL"}
        "404": {description: The key does not exist.}
        default: {description: The request failed.}
    put:
      operationId: putKey
      summary: Write a string value.
      parameters:
        - name: ttl
          in: query
          description: The TTL in seconds. Without it, an existing TTL is removed.
          schema: {type: integer, minimum: 1}
        - name: nx
          in: query
          description: Write only if the key does not exist.
          schema: {type: string, enum: ["", "1", "true"]}
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      requestBody:
        content:
          application/octet-stream: {}
      responses:
        "204": {description: The value is stored on a majority of members.}
        "409": {$ref: "#/components/responses/Conflict"}
        "422": {$ref: "#/components/responses/TokenMismatch"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteKey
      summary: Delete a key.
      parameters:
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {description: The key is deleted.}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "422": {$ref: "#/components/responses/TokenMismatch"}
        default: {$ref: "#/components/responses/Error"}
  /v1/kv:
    get:
      operationId: listKeys
      summary: List keys, one page at a time and in no particular order.
      parameters:
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/limit"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/db"
      responses:
        "200":
          description: A page of keys. It can be empty even if more pages follow.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/KeyPage"}
        default: {$ref: "#/components/responses/Error"}
  /v1/keys:
    get:
      operationId: describeKeys
      summary: List keys with their types, sizes and TTLs, one page at a time.
      parameters:
        - $ref: "#/components/parameters/db"
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/limit"
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/consistency"
      responses:
        "200":
          description: A page of keys. It can be empty even if more pages follow.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/KeySummaries"}
        default: {$ref: "#/components/responses/Error"}
  /v1/key:
    parameters:
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/db"
    get:
      operationId: describeKey
      summary: Read the type, size, TTL and revision of a key, and a page of its contents.
      parameters:
        - name: limit
          in: query
          description: The number of elements per page, approximate for hashes and sets. 0 omits the contents.
          schema: {type: integer, minimum: 0, maximum: 1000, default: 100}
        - $ref: "#/components/parameters/after"
        - $ref: "#/components/parameters/consistency"
      responses:
        "200":
          description: The key.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Key"}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteAnyKey
      summary: Delete a key of any type.
      parameters:
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
  /v1/key/ttl:
    parameters:
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/db"
    put:
      operationId: setTTL
      summary: Set the TTL of a key or a hash field.
      parameters:
        - name: ttl
          in: query
          required: true
          description: The TTL in seconds.
          schema: {type: integer, minimum: 1, maximum: 10000000000}
        - name: field
          in: query
          description: If present, the request is about this field of a hash.
          schema: {type: string}
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: removeTTL
      summary: Remove the TTL of a key or a hash field.
      parameters:
        - name: field
          in: query
          description: If present, the request is about this field of a hash.
          schema: {type: string}
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
  /v1/key/string:
    parameters:
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/db"
    get:
      operationId: getString
      summary: Read a whole string.
      parameters:
        - $ref: "#/components/parameters/consistency"
      responses:
        "200": {$ref: "#/components/responses/Value"}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: putString
      summary: Write a string.
      parameters:
        - name: ttl
          in: query
          description: The TTL in seconds, or `keep`. Without it, an existing TTL is removed.
          schema: {type: string, pattern: "^([0-9]+|keep)$"}
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      requestBody: {$ref: "#/components/requestBodies/Value"}
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
  /v1/key/hash:
    parameters:
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/db"
    get:
      operationId: getField
      summary: Read the whole value of a hash field.
      parameters:
        - $ref: "#/components/parameters/field"
        - $ref: "#/components/parameters/consistency"
      responses:
        "200": {$ref: "#/components/responses/Value"}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: putField
      summary: Write a hash field.
      parameters:
        - $ref: "#/components/parameters/field"
        - name: field-ttl
          in: query
          description: The field's TTL in seconds, or `keep`. Without it, the field's TTL is removed.
          schema: {type: string, pattern: "^([0-9]+|keep)$"}
        - $ref: "#/components/parameters/nx"
        - $ref: "#/components/parameters/new-ttl"
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      requestBody: {$ref: "#/components/requestBodies/Value"}
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteField
      summary: Remove a hash field.
      parameters:
        - $ref: "#/components/parameters/field"
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
  /v1/key/list:
    parameters:
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/db"
    get:
      operationId: getListElement
      summary: Read a whole list element.
      parameters:
        - $ref: "#/components/parameters/index"
        - $ref: "#/components/parameters/consistency"
      responses:
        "200": {$ref: "#/components/responses/Value"}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
    post:
      operationId: pushListElement
      summary: Add an element to a list.
      parameters:
        - name: end
          in: query
          description: The end of the list that gets the element.
          schema: {type: string, enum: [head, tail], default: tail}
        - $ref: "#/components/parameters/new-ttl"
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      requestBody: {$ref: "#/components/requestBodies/Value"}
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: putListElement
      summary: Replace a list element.
      parameters:
        - $ref: "#/components/parameters/index"
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      requestBody: {$ref: "#/components/requestBodies/Value"}
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteListElement
      summary: Remove a list element.
      parameters:
        - $ref: "#/components/parameters/index"
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
  /v1/key/set:
    parameters:
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/db"
    put:
      operationId: putSetMember
      summary: Add a member to a set.
      parameters:
        - $ref: "#/components/parameters/member"
        - name: replace
          in: query
          description: A member to remove in the same transaction.
          schema: {type: string}
        - $ref: "#/components/parameters/new-ttl"
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteSetMember
      summary: Remove a member from a set.
      parameters:
        - $ref: "#/components/parameters/member"
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
  /v1/key/zset:
    parameters:
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/db"
    put:
      operationId: putSortedSetMember
      summary: Add a member to a sorted set, or change its score.
      parameters:
        - $ref: "#/components/parameters/member"
        - name: score
          in: query
          required: true
          description: A number, `inf` or `-inf`.
          schema: {type: string}
        - $ref: "#/components/parameters/nx"
        - $ref: "#/components/parameters/new-ttl"
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteSortedSetMember
      summary: Remove a member from a sorted set.
      parameters:
        - $ref: "#/components/parameters/member"
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
  /v1/key/json:
    parameters:
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/db"
    get:
      operationId: getDocument
      summary: Read a JSON document, or an array of the values that a path selects.
      parameters:
        - $ref: "#/components/parameters/path"
        - $ref: "#/components/parameters/consistency"
      responses:
        "200": {$ref: "#/components/responses/Value"}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
    put:
      operationId: putDocument
      summary: Write a JSON document, or the values that a path selects.
      parameters:
        - $ref: "#/components/parameters/path"
        - $ref: "#/components/parameters/new-ttl"
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      requestBody: {$ref: "#/components/requestBodies/Value"}
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteDocumentValues
      summary: Remove the values that a path selects from a JSON document.
      parameters:
        - name: path
          in: query
          required: true
          description: A JSONPath.
          schema: {type: string, pattern: "^\\$"}
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
  /v1/key/bloom:
    parameters:
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/db"
    post:
      operationId: addItem
      summary: Add an item to a Bloom filter.
      parameters:
        - $ref: "#/components/parameters/new-ttl"
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      requestBody: {$ref: "#/components/requestBodies/Value"}
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
  /v1/key/stream:
    parameters:
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/db"
    post:
      operationId: addEntry
      summary: Add an entry to a stream.
      parameters:
        - name: field
          in: query
          required: true
          description: The entry's fields, in order. The body is the value of the last one.
          schema: {type: array, items: {type: string}}
        - name: value
          in: query
          description: The values of all fields but the last.
          schema: {type: array, items: {type: string}}
        - name: id
          in: query
          description: The entry's ID. By default kvd generates one.
          schema: {type: string}
        - $ref: "#/components/parameters/new-ttl"
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      requestBody: {$ref: "#/components/requestBodies/Value"}
      responses:
        "200":
          description: The entry is stored on a majority of members.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/EntryID"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteEntry
      summary: Remove an entry from a stream.
      parameters:
        - name: id
          in: query
          required: true
          description: The entry's ID.
          schema: {type: string}
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
  /v1/key/group:
    parameters:
      - $ref: "#/components/parameters/key"
      - $ref: "#/components/parameters/db"
    put:
      operationId: createGroup
      summary: Create a consumer group of a stream.
      parameters:
        - $ref: "#/components/parameters/group"
        - name: id
          in: query
          description: The group delivers the entries after this ID. `$` is the last entry.
          schema: {type: string, default: $}
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteGroup
      summary: Remove a consumer group with its consumers and pending entries.
      parameters:
        - $ref: "#/components/parameters/group"
        - $ref: "#/components/parameters/if-revision"
        - $ref: "#/components/parameters/Idempotency-Key"
      responses:
        "204": {$ref: "#/components/responses/Written"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        default: {$ref: "#/components/responses/Error"}
  /v1/indexes:
    get:
      operationId: getIndexes
      summary: List the secondary indexes.
      responses:
        "200":
          description: The names.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Indexes"}
        default: {$ref: "#/components/responses/Error"}
  /v1/search:
    get:
      operationId: search
      summary: Find the keys of an index that match a query.
      parameters:
        - name: index
          in: query
          required: true
          description: The name or alias of the index.
          schema: {type: string}
        - name: query
          in: query
          description: A query of FT.SEARCH, in dialect 2.
          schema: {type: string, default: "*"}
        - name: offset
          in: query
          description: The number of matches to skip.
          schema: {type: integer, minimum: 0, maximum: 1000000, default: 0}
        - name: limit
          in: query
          description: The maximum number of keys.
          schema: {type: integer, minimum: 0, maximum: 1000, default: 10}
        - name: sort
          in: query
          description: The field to sort by. Without it, the best matches come first.
          schema: {type: string}
        - name: descending
          in: query
          description: If present, the order of `sort` is reversed.
          schema: {type: string}
        - name: field
          in: query
          description: The fields to return. Without it, all are returned.
          schema: {type: array, items: {type: string}}
        - name: keys-only
          in: query
          description: If present, no fields are returned.
          schema: {type: string}
        - $ref: "#/components/parameters/consistency"
      responses:
        "200":
          description: A page of the matches.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/SearchResults"}
        default: {$ref: "#/components/responses/Error"}
  /v1/slowlog:
    get:
      operationId: getSlowLog
      summary: Get this member's slow commands, newest first.
      parameters:
        - $ref: "#/components/parameters/relay-member"
        - name: limit
          in: query
          description: The maximum number of entries.
          schema: {type: integer, minimum: 1, maximum: 1000, default: 100}
      responses:
        "200":
          description: The slow log.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/SlowLog"}
        default: {$ref: "#/components/responses/Error"}
  /v1/clients:
    get:
      operationId: getClients
      summary: List this member's client connections.
      parameters:
        - $ref: "#/components/parameters/relay-member"
      responses:
        "200":
          description: The connections.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Clients"}
        default: {$ref: "#/components/responses/Error"}
  /v1/clients/{client}:
    delete:
      operationId: disconnectClient
      summary: Close a client connection of this member.
      parameters:
        - $ref: "#/components/parameters/relay-member"
        - name: client
          in: path
          required: true
          description: The client's id.
          schema: {type: integer, minimum: 1}
      responses:
        "204": {description: The connection is closed.}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
  /v1/events:
    get:
      operationId: watchKeys
      summary: Stream the current keys and then their changes.
      parameters:
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/db"
        - name: since
          in: query
          description: Resume after this event revision. `NOW` skips the initial sync.
          schema: {type: string}
        - name: Last-Event-ID
          in: header
          description: The same as `since`, and takes precedence over it.
          schema: {type: string}
      responses:
        "101": {description: The request asked for a WebSocket. Each event is a JSON message.}
        "200":
          description: Server-Sent Events named begin, key, ready, set, deleted and expired.
          content:
            text/event-stream: {}
        default: {$ref: "#/components/responses/Error"}
  /v1/cluster:
    get:
      operationId: getCluster
      summary: Get the status of this member, and what it knows of the others.
      responses:
        "200":
          description: The status.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Cluster"}
        default: {$ref: "#/components/responses/Error"}
  /v1/groups:
    get:
      operationId: getGroups
      summary: Get the groups, slots and moves of a sharded cluster, as this member knows them.
      responses:
        "200":
          description: The map of the cluster.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Groups"}
        default: {$ref: "#/components/responses/Error"}
  /v1/cluster/members:
    post:
      operationId: addMember
      summary: Add a member. Then start it with `kvd --join`.
      parameters:
        - name: address
          in: query
          required: true
          description: The new member's peer address, as HOST:PORT.
          schema: {type: string}
        - name: learner
          in: query
          description: If present, the member stays a learner after it has caught up.
          schema: {type: string}
      responses:
        "200": {$ref: "#/components/responses/MembershipChange"}
        default: {$ref: "#/components/responses/Error"}
  /v1/cluster/members/{id}:
    parameters:
      - $ref: "#/components/parameters/id"
    delete:
      operationId: removeMember
      summary: Remove a member.
      responses:
        "200": {$ref: "#/components/responses/MembershipChange"}
        default: {$ref: "#/components/responses/Error"}
  /v1/cluster/members/{id}/status:
    parameters:
      - $ref: "#/components/parameters/idOrSelf"
    get:
      operationId: getMemberStatus
      summary: Get another member's status through this one.
      responses:
        "200":
          description: The status.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Cluster"}
        default: {$ref: "#/components/responses/Error"}
  /v1/cluster/members/{id}/can-stop:
    parameters:
      - $ref: "#/components/parameters/idOrSelf"
    get:
      operationId: canStopMember
      summary: Ask whether the cluster can spare a member now.
      responses:
        "200": {$ref: "#/components/responses/StopVerdict"}
        "409": {$ref: "#/components/responses/StopVerdict"}
        "404": {$ref: "#/components/responses/NotFound"}
        default: {$ref: "#/components/responses/Error"}
  /v1/cluster/members/{id}/promote:
    parameters:
      - $ref: "#/components/parameters/id"
    post:
      operationId: promoteMember
      summary: Make a learner a voter.
      responses:
        "200": {$ref: "#/components/responses/MembershipChange"}
        default: {$ref: "#/components/responses/Error"}
  /v1/cluster/members/{id}/demote:
    parameters:
      - $ref: "#/components/parameters/id"
    post:
      operationId: demoteMember
      summary: Make a voter a learner.
      responses:
        "200": {$ref: "#/components/responses/MembershipChange"}
        default: {$ref: "#/components/responses/Error"}
  /v1/cluster/transfer-leadership:
    post:
      operationId: transferLeadership
      summary: Transfer leadership.
      parameters:
        - name: to
          in: query
          description: The id of the new leader. Without it, the leader chooses.
          schema: {type: integer}
      responses:
        "200":
          description: Leadership was transferred.
          content:
            application/json:
              schema:
                type: object
                required: [leader]
                properties:
                  leader: {type: integer, description: The id of the new leader.}
        default: {$ref: "#/components/responses/Error"}
  /v1/snapshot:
    get:
      operationId: getBackup
      summary: Download a backup with every write that was acknowledged before the request.
      description: In a sharded cluster it has all groups. A sharded standby answers 400.
      responses:
        "200":
          description: The backup, in chunks. It is complete only if the final chunk arrives.
          content:
            application/octet-stream: {}
        default: {$ref: "#/components/responses/Error"}
  /metrics:
    get:
      operationId: getMetrics
      summary: Get metrics in the Prometheus text format.
      responses:
        "200":
          description: The metrics.
          content:
            text/plain: {}
        default: {$ref: "#/components/responses/Error"}
  /livez:
    get:
      operationId: getLiveness
      summary: Check that the process runs.
      security: []
      responses:
        "200":
          description: The process runs.
          content:
            text/plain: {}
  /readyz:
    get:
      operationId: getReadiness
      summary: Check that this member can serve commands.
      security: []
      parameters:
        - name: verbose
          in: query
          description: If present, the response lists every check.
          schema: {type: string}
      responses:
        "200":
          description: The member is ready.
          content:
            text/plain: {}
        "503":
          description: The member is not ready. The body says why.
          content:
            text/plain: {}
components:
  securitySchemes:
    basic: {type: http, scheme: basic, description: An ACL user and its password.}
    bearer: {type: http, scheme: bearer, description: The password of the user `default`.}
  parameters:
    relay-member:
      name: member
      in: query
      description: Another member to which this one relays the request.
      schema: {type: integer, minimum: 1, maximum: 65535}
    idOrSelf:
      name: id
      in: path
      required: true
      description: A member id, or `self`.
      schema: {type: string}
    id:
      name: id
      in: path
      required: true
      description: A member id.
      schema: {type: integer}
    key:
      name: key
      in: query
      required: true
      description: The key. It may be empty or have any bytes.
      schema: {type: string}
    db:
      name: db
      in: query
      description: The database.
      schema: {type: integer, minimum: 0, maximum: 15, default: 0}
    limit:
      name: limit
      in: query
      description: The approximate number of keys per page.
      schema: {type: integer, minimum: 1, maximum: 1000, default: 100}
    after:
      name: after
      in: query
      description: The value of `next` in the previous page.
      schema: {type: string}
    field:
      name: field
      in: query
      required: true
      description: A field of a hash.
      schema: {type: string}
    path:
      name: path
      in: query
      description: A JSONPath. Without it, the request is about the whole document.
      schema: {type: string, pattern: "^\\$"}
    member:
      name: member
      in: query
      required: true
      description: A member of a set or sorted set.
      schema: {type: string}
    group:
      name: group
      in: query
      required: true
      description: The name of a consumer group.
      schema: {type: string}
    index:
      name: index
      in: query
      required: true
      description: An index of a list. 0 is the first element, and -1 is the last.
      schema: {type: integer}
    nx:
      name: nx
      in: query
      description: Write only if the field or member does not exist.
      schema: {type: string, enum: ["", "1", "true"]}
    new-ttl:
      name: ttl
      in: query
      description: The TTL of a new key, in seconds. It requires `if-revision=0`.
      schema: {type: integer, minimum: 1, maximum: 10000000000}
    prefix:
      name: prefix
      in: query
      description: Include only keys that start with this prefix.
      schema: {type: string}
    consistency:
      name: consistency
      in: query
      description: A stale read returns what this member has, even without a majority.
      schema: {type: string, enum: [linearizable, stale], default: linearizable}
    if-revision:
      name: if-revision
      in: query
      description: Proceed only if the key has this X-KV-Revision. 0 means that it must not exist.
      schema: {type: integer, format: int64, minimum: 0}
    Idempotency-Key:
      name: Idempotency-Key
      in: header
      description: A unique token. Repeating the request with it does not repeat the write.
      schema: {type: string, minLength: 1, maxLength: 64}
  headers:
    X-KV-Revision:
      required: true
      description: The key's revision, for `if-revision`.
      schema: {type: string, pattern: "^[0-9]+$"}
    X-KV-TTL:
      description: The remaining TTL in seconds. Absent if the key has no TTL.
      schema: {type: string, pattern: "^[0-9]+\\.[0-9]{3}$"}
  requestBodies:
    Value:
      description: The value, of any bytes.
      content:
        application/octet-stream: {}
  responses:
    Value:
      description: The value, with the revision and TTL of its key.
      headers:
        X-KV-Revision: {$ref: "#/components/headers/X-KV-Revision"}
        X-KV-TTL: {$ref: "#/components/headers/X-KV-TTL"}
      content:
        application/octet-stream: {}
    Written:
      description: The change is stored on a majority of members.
    Error:
      description: >-
        The request failed: 400 invalid, 401 not authenticated, 403 not allowed, 408 request
        timeout, 413 too large, 421 unknown host name, 422 Idempotency-Key reused, 500 damaged value,
        lost reply or internal error, 503 unavailable or outcome unknown, 507 memory or disks full.
      content: &error
        application/json:
          schema: {$ref: "#/components/schemas/Error"}
    NotFound:
      description: The key, element or client does not exist.
      content: *error
    Conflict:
      description: The condition failed, or the key has another type.
      content: *error
    TokenMismatch:
      description: The Idempotency-Key was used for a different request.
      content: *error
    StopVerdict:
      description: Whether the member may stop, and why.
      content:
        application/json:
          schema:
            type: object
            required: [id, canStop, permanent, reason]
            properties:
              id: {type: integer, description: The member's id.}
              canStop: {type: boolean, description: True if every group keeps a healthy majority without it.}
              permanent: {type: boolean, description: True if waiting will not change a no.}
              reason: {type: string, description: The reason for the answer.}
    MembershipChange:
      description: The change is in the log.
      content:
        application/json:
          schema:
            type: object
            required: [index]
            properties:
              index: {type: integer, description: The log index at which the change began.}
              id: {type: integer, description: The id of the added member.}
  schemas:
    Error:
      type: object
      required: [error, message, outcome]
      properties:
        error: {type: string, description: "A stable code, such as CLUSTERDOWN."}
        message: {type: string}
        outcome: {type: string, enum: [not executed, unknown]}
    KeyPage:
      type: object
      required: [keys, next]
      properties:
        keys:
          type: array
          items:
            type: object
            required: [key, path]
            properties:
              key: {type: string, description: "The key, decoded as UTF-8."}
              path: {type: string, description: "The key's exact, percent-encoded URL path."}
        next: {type: [string, "null"], description: Pass it as `after`. Null on the last page.}
    Bytes:
      description: A string if the bytes are complete UTF-8 text, and otherwise an object.
      oneOf:
        - type: string
        - type: object
          required: [base64, length]
          properties:
            base64: {type: string, description: "The bytes, or only the first bytes of a long string."}
            length: {type: integer, description: The number of bytes of the whole string.}
    TTL:
      description: The remaining TTL in seconds. Null if there is none.
      type: [number, "null"]
    Warnings:
      description: Says which parts of the response are missing, because their commands were refused.
      type: array
      items: {type: string}
    KeySummaries:
      type: object
      required: [keys, next, warnings]
      properties:
        keys:
          type: array
          items:
            type: object
            description: Everything but `key` is null if the user may not read the key.
            required: [key, type, size, memoryBytes, ttl]
            properties:
              key: {$ref: "#/components/schemas/Bytes"}
              type: {enum: [string, hash, list, set, zset, stream, ReJSON-RL, MBbloom--, null]}
              size: {type: [integer, "null"], description: "The number of elements, or the bytes of a string or a document."}
              memoryBytes: {type: [integer, "null"], description: The estimate of MEMORY USAGE.}
              ttl: {$ref: "#/components/schemas/TTL"}
        next: {type: [string, "null"], description: Pass it as `after`. Null on the last page.}
        warnings: {$ref: "#/components/schemas/Warnings"}
    Key:
      type: object
      required: [key, type, size, memoryBytes, ttl, revision, next, warnings]
      properties:
        key: {$ref: "#/components/schemas/Bytes"}
        type: {enum: [string, hash, list, set, zset, stream, ReJSON-RL, MBbloom--]}
        size: {type: integer, description: "The number of elements, or the bytes of a string or a document."}
        memoryBytes: {type: [integer, "null"], description: The estimate of MEMORY USAGE.}
        ttl: {$ref: "#/components/schemas/TTL"}
        revision: {type: string, description: The value for `if-revision`.}
        value: {$ref: "#/components/schemas/Bytes", description: "The value of a string, or the text of a JSON document."}
        elements:
          description: A page of a collection.
          type: array
          items:
            oneOf:
              - title: Hash field
                type: object
                required: [field, value]
                properties:
                  field: {$ref: "#/components/schemas/Bytes"}
                  value: {$ref: "#/components/schemas/Bytes"}
                  ttl: {$ref: "#/components/schemas/TTL", description: Absent if it is unknown.}
              - title: List element
                type: object
                required: [index, value]
                properties:
                  index: {type: integer}
                  value: {$ref: "#/components/schemas/Bytes"}
              - title: Member of a set or sorted set
                type: object
                required: [member]
                properties:
                  member: {$ref: "#/components/schemas/Bytes"}
                  score: {type: string, description: "A number, `inf` or `-inf`. Only in a sorted set."}
              - title: Property of a Bloom filter
                type: object
                required: [property, number]
                properties:
                  property: {type: string}
                  number: {type: [integer, "null"]}
              - title: Stream entry
                type: object
                required: [id, fields]
                properties:
                  id: {type: string}
                  fields:
                    type: array
                    items:
                      type: object
                      required: [field, value]
                      properties:
                        field: {$ref: "#/components/schemas/Bytes"}
                        value: {$ref: "#/components/schemas/Bytes"}
        groups:
          description: The consumer groups of a stream.
          type: array
          items:
            type: object
            required: [name, consumers, pending, lastDeliveredId, lag]
            properties:
              name: {$ref: "#/components/schemas/Bytes"}
              consumers: {type: integer}
              pending: {type: integer, description: The entries that are delivered but not acknowledged.}
              lastDeliveredId: {type: string}
              lag: {type: [integer, "null"], description: "The undelivered entries, if that is known."}
        next: {type: [string, "null"], description: Pass it as `after`. Null on the last page.}
        warnings: {$ref: "#/components/schemas/Warnings"}
    EntryID:
      type: object
      required: [id]
      properties:
        id: {type: string}
    Indexes:
      type: object
      required: [indexes, warnings]
      properties:
        indexes: {type: array, items: {$ref: "#/components/schemas/Bytes"}}
        warnings: {$ref: "#/components/schemas/Warnings"}
    SearchResults:
      type: object
      required: [total, keys]
      properties:
        total: {type: integer, description: "The number of matches, on all pages."}
        keys:
          type: array
          items:
            type: object
            required: [key, fields]
            properties:
              key: {$ref: "#/components/schemas/Bytes"}
              fields:
                type: array
                items:
                  type: object
                  required: [field, value]
                  properties:
                    field: {$ref: "#/components/schemas/Bytes"}
                    value: {$ref: "#/components/schemas/Bytes"}
    SlowLog:
      type: object
      required: [entries]
      properties:
        entries:
          type: array
          items:
            type: object
            required: [id, time, microseconds, command, address, name]
            properties:
              id: {type: integer}
              time: {type: integer, description: "When the command ran, in Unix seconds."}
              microseconds: {type: integer, description: How long the command took.}
              command: {type: array, items: {$ref: "#/components/schemas/Bytes"}}
              address: {type: string, description: The client's address.}
              name: {type: string, description: The client's name.}
    Clients:
      type: object
      required: [clients, truncated]
      properties:
        clients:
          type: array
          items:
            type: object
            required: [id, address, name, user, db, ageSeconds, idleSeconds, command, library]
            properties:
              id: {type: integer}
              address: {type: string}
              name: {type: string}
              user: {type: string}
              db: {type: integer}
              ageSeconds: {type: integer}
              idleSeconds: {type: integer}
              command: {type: string, description: The last command.}
              library: {type: string, description: The name of the client library.}
        truncated: {type: boolean, description: Whether the member has more clients than the list.}
    Cluster:
      type: object
      required: [id, role, term, leader, healthy, members]
      properties:
        id: {type: integer, description: The id of this member.}
        role: {type: string, description: "For example leader, follower, candidate or learner."}
        term: {type: integer}
        leader: {type: [integer, "null"], description: "The id of the leader, if one is known."}
        healthy: {type: boolean}
        version: {type: string, description: The version of kvd.}
        clusterId: {type: [string, "null"]}
        commitIndex: {type: integer}
        appliedIndex: {type: integer}
        lastIndex: {type: integer}
        snapshotIndex: {type: integer}
        logBytes: {type: integer}
        diskSilentMs: {type: integer, description: How long the disk has been stalled.}
        diskBytes: {type: [integer, "null"]}
        diskFreeBytes: {type: [integer, "null"]}
        clockAlarm: {type: [string, "null"]}
        halts:
          type: array
          description: The commands at which this member's replicas keep crashing. Absent if there are none.
          items:
            type: object
            properties:
              group: {type: integer}
              position: {type: string}
              command: {type: [string, "null"]}
              state: {type: string}
              detail: {type: string}
        startedAt: {type: number, description: The start time of the process.}
        keys:
          type: integer
          description: The number of keys in all databases, or in this member's replicas of a sharded cluster.
        db0Keys: {type: integer, description: The number of keys in database 0.}
        databases:
          description: The databases that have keys.
          type: array
          items:
            type: object
            required: [db, keys]
            properties:
              db: {type: integer}
              keys: {type: integer}
        datasetBytes: {type: integer, description: "The data size, as --max-memory counts it."}
        datasetLimit: {type: [integer, "null"]}
        memoryBytes: {type: integer, description: The resident memory of the process.}
        region:
          type: object
          description: Present only if the cluster is or has been one of a pair of regions.
          properties:
            state: {enum: [primary, yielding, superseded, copying, following, promoting]}
            epoch: {type: integer}
            lagMs: {type: [integer, "null"]}
            problem: {type: [string, "null"]}
        archive:
          type: object
          description: Present only with --archive. The lag and the restorable time are the cluster's. The rest describes the groups that this member leads.
          properties:
            lagMs: {type: integer}
            uploadIntervalMs: {type: integer}
            restorableTimeMs: {type: [integer, "null"]}
            snapshotAgeMs: {type: integer}
            gaps: {type: integer}
            damagedObjects: {type: integer}
            problem: {type: [string, "null"]}
        residentMemory:
          type: object
          description: Present only with --resident-memory. Sizes are in bytes.
          properties:
            limit: {type: integer}
            keyBytes: {type: integer}
            keyLimit: {type: [integer, "null"]}
            valueBytes: {type: integer, description: The memory of the values that can move to disk.}
            coldBytes: {type: integer, description: The size of the values that are only on disk.}
            fileBytes: {type: integer}
            hits: {type: integer}
            misses: {type: integer}
            loads: {type: integer}
            loadNs: {type: integer, description: "The total time of those loads, in nanoseconds."}
        clients: {type: integer}
        activity:
          type: object
          description: Counters since the process started.
          properties:
            commands: {type: integer}
            errors: {type: integer}
            leaderChanges: {type: integer}
            boundsNs:
              description: The upper bounds of the latency buckets.
              type: array
              items: {type: integer}
            writes: {type: array, items: {type: integer}, description: Writes per latency bucket.}
            reads: {type: array, items: {type: integer}, description: Reads per latency bucket.}
        members:
          type: array
          items: {$ref: "#/components/schemas/Member"}
        replicas:
          description: This member's replicas, the directory's first. Only a sharded cluster has the field.
          type: array
          items:
            type: object
            required: [group, serving, leader, term, commitIndex, appliedIndex, keys, datasetBytes]
            properties:
              group: {type: integer}
              serving: {type: boolean, description: Whether the replica has caught up since it started.}
              voter: {type: boolean, description: Whether the replica has a vote in its group.}
              leader: {type: [integer, "null"], description: The id of the member that leads the group.}
              term: {type: integer}
              commitIndex: {type: integer}
              appliedIndex: {type: integer}
              keys: {type: integer}
              databases:
                type: array
                items:
                  type: object
                  required: [db, keys]
                  properties:
                    db: {type: integer}
                    keys: {type: integer}
              datasetBytes: {type: integer}
              datasetLimit: {type: [integer, "null"], description: The group's share of --max-memory.}
              transactions:
                type: object
                description: The group's transactions across groups, and the lock waits at this replica.
                required: [open, oldestMs, lockedKeys, waiting, waits, timeouts]
                properties:
                  open: {type: integer}
                  oldestMs: {type: integer, description: "The age of the oldest open transaction, or 0."}
                  lockedKeys: {type: integer}
                  waiting: {type: integer, description: The requests that wait for a lock now.}
                  waits: {type: integer, description: The requests that have waited since the replica started.}
                  timeouts: {type: integer, description: The requests that got TRYAGAIN because of a lock.}
    Groups:
      type: object
      description: An unsharded cluster has only the field sharded.
      required: [sharded]
      properties:
        sharded: {type: boolean}
        settled: {type: boolean, description: Whether all slots and replicas are as planned.}
        paused: {type: boolean, description: Whether new moves are held back.}
        replicas: {type: integer, description: The number of replicas that each group should have.}
        slotsPlanned: {type: integer, description: The slots that had to move when the plan was made.}
        slotsRemaining: {type: integer}
        groups:
          description: The data groups. The directory, group 0, is listed while it owns slots.
          type: array
          items:
            type: object
            required: [id, slots, leader, replicas, retiring]
            properties:
              id: {type: integer}
              slots: {type: array, items: {$ref: "#/components/schemas/SlotRange"}}
              leader: {type: [integer, "null"], description: "The last known leader, if it is reachable."}
              replicas:
                type: array
                items:
                  type: object
                  required: [node, state]
                  properties:
                    node: {type: integer, description: The id of a member.}
                    state: {enum: [planned, created, leaving, lost]}
              retiring: {type: boolean, description: Whether the group is being removed.}
              databases: {type: array, items: {type: integer}, description: Those of the databases 1 to 15 that it has.}
        moves:
          description: The moves under way. A move may cover only the first of its slots.
          type: array
          items: {$ref: "#/components/schemas/Move"}
        databaseMoves:
          description: The databases that have yet to move.
          type: array
          items:
            type: object
            required: [db, source, target, started]
            properties:
              db: {type: integer}
              source: {type: integer}
              target: {type: integer}
              started: {type: boolean}
        plannedMoves:
          description: All slots that have yet to move, including those in moves.
          type: array
          items: {$ref: "#/components/schemas/Move"}
        nodes:
          type: array
          items:
            type: object
            required: [id, zone, draining]
            properties:
              id: {type: integer}
              zone: {type: [string, "null"]}
              draining: {type: boolean}
        steps: {type: array, items: {type: string}, description: What is left to do of the plan.}
    SlotRange:
      description: The first and the last slot.
      type: array
      minItems: 2
      maxItems: 2
      items: {type: integer, minimum: 0, maximum: 16383}
    Move:
      type: object
      required: [slots, source, target]
      properties:
        slots: {$ref: "#/components/schemas/SlotRange"}
        source: {type: integer}
        target: {type: integer}
    Member:
      type: object
      description: Only the leader reports matchIndex, lag, silentMs and snapshot.
      required: [id, voter, peer, client, http]
      properties:
        id: {type: integer}
        voter: {type: boolean}
        peer: {type: [string, "null"], description: The peer address.}
        client: {type: [string, "null"], description: The client address.}
        http: {type: [string, "null"], description: The HTTP address.}
        matchIndex: {type: integer, description: The last log index on the member's disk.}
        lag: {type: integer, description: The number of entries that the member lacks.}
        silentMs: {type: integer, description: The time since the last contact.}
        snapshot: {type: boolean, description: Whether the member is receiving a snapshot.}
