# For start_test.py. `clients` lists CONNECT fields by the account that they must land in, and `sys`
# says whether nats-box has that context.

no authentication:
  values: {}
  clients:
    $G: &anyone [{}, {auth_token: leftover}, {user: left, pass: over}]
    refused: [{user: sys, pass: wrong}]
  sys: true

only a timeout:
  values: {config: {merge: {authorization: {timeout: 5}}}}
  clients: {$G: *anyone}
  sys: true
  varz: {auth_timeout: 5}

leader balancing turned off:
  values: {config: {jetstream: {enabled: true, merge: {balance_leaders: false}}}}
  clients: {$G: *anyone}
  sys: true

an empty authorization block:
  values: {config: {merge: {authorization: {}}}}
  clients: {refused: [{}, {auth_token: leftover}, {user: anybody, pass: anybody}]}
  sys: true

TLS that a proxy terminates:
  values: {config: {merge: {tls: {}, allow_non_tls: true}}}
  clients: {$G: *anyone}
  sys: true
  info: {tls_available: true}

accounts without users:
  values: {config: {merge: {accounts: {A: {}}}}}
  clients: {$G: *anyone}
  sys: true

a token from the environment:
  values:
    config: {merge: {authorization: {token: << $TOKEN >>}}}
    container: {env: {TOKEN: right}}
  clients: &token {$G: [auth_token: right], refused: *anyone}
  sys: false

a token for WebSocket clients only:
  values: {config: {websocket: {enabled: true, merge: {authorization: {token: web}}}}}
  clients: {$G: *anyone}
  sys: false

a token in a flag:
  values: {container: {patch: [{op: add, path: /args/-, value: --auth=right}]}}
  clients: *token
  sys: false

a single user:
  values: {config: {merge: {authorization: &me {user: me, pass: mine}}}}
  clients: &onlyMe {$G: [*me], refused: *anyone}
  sys: false

users in a patch:
  values: {config: {patch: [{op: add, path: /authorization, value: {users: [*me]}}]}}
  clients: *onlyMe
  sys: true

an own system user:
  values: {config: {merge: {accounts: {$SYS: {users: [*me]}}}}}
  clients: {$G: [{}], $SYS: [*me], refused: [auth_token: leftover]}
  sys: false

a user named sys:
  values: {config: {merge: {accounts: {OPS: {users: [{user: sys, password: sys}]}}}}}
  clients: {OPS: [{user: sys, pass: sys}], refused: *anyone}
  sys: false

an existing password:
  values:
    systemUser: {existingSecret: mine, key: word}
    extraResources:
    - {apiVersion: v1, kind: Secret, metadata: {name: mine}, stringData: {word: &word '1 $a"\|&#'}}
  clients: {$SYS: [{user: sys, pass: *word}]}
  sys: true

includes in their order:
  values:
    config:
      merge: {00$include: first.conf, max_payload: << 2MB >>, ping_max: 5, z$include: last.conf}
    configMap:
      merge:
        data:
          first.conf: "max_payload: 1000, authorization { users: [{user: me, pass: mine}] }"
          last.conf: "ping_max: 7"
  clients: *onlyMe
  sys: false
  varz: {max_payload: 2097152, ping_max: 7}

variables at the top level:
  values:
    config:
      merge:
        ALL: {publish: ">", subscribe: ">"}
        MY_PASSWORD: mine
        authorization: {users: [{user: me, pass: << $MY_PASSWORD >>, permissions: << $ALL >>}]}
  clients: *onlyMe
  sys: true

a variable in an include:
  values:
    config: {merge: {$include: v.conf, authorization: {users: [{user: me, pass: << $PW >>}]}}}
    configMap: {merge: {data: {v.conf: "PW: mine"}}}
  clients: *onlyMe
  sys: false

a reloadable directive as a variable:
  values: {config: {merge: {max_payload: 2097152, max_pending: << $max_payload >>}}}
  clients: {$G: *anyone}
  sys: true
  varz: {max_pending: 2097152}

an included Secret:
  values:
    config: {merge: {authorization: {$include: ../auth/token.conf}}}
    container: {patch: [{op: add, path: /volumeMounts/-, value: {name: a, mountPath: /etc/auth}}]}
    podTemplate:
      patch: [{op: add, path: /spec/volumes/-, value: {name: a, secret: {secretName: auth}}}]
    extraResources:
    - {apiVersion: v1, kind: Secret, metadata: {name: auth}, stringData: {token.conf: "token: right"}}
  clients: *token
  sys: false

a whole configuration file:
  values: {configMap: {merge: {data: {nats.conf: "http: 8222, authorization { token: right }"}}}}
  clients: *token
  sys: false

the configuration in a Secret:
  values:
    configMap: {merge: {kind: Secret}, patch: [{op: move, from: /data, path: /stringData}]}
    podTemplate:
      patch:
      - {op: replace, path: /spec/volumes/0, value: {name: config, secret: {secretName: nats-config}}}
  clients: {$G: *anyone}
  sys: true

replaced lists:
  values:
    config: {jetstream: {enabled: true}}
    container:
      merge:
        env: [{name: SERVER_NAME, value: nats-disk-0}]
        volumeMounts:
        - {name: config, mountPath: /etc/nats-config}
        - {name: nats-js, mountPath: /data}
    podTemplate:
      merge: {spec: {volumes: [{name: config, configMap: {name: nats-config}}]}}
      patch: [{op: add, path: /metadata/annotations, value: {mine: only}}]
  clients: {$G: *anyone}
  sys: true

a store outside every volume:
  values:
    config:
      jetstream: {enabled: true, fileStore: {pvc: {enabled: false}}, merge: {store_dir: /var/lib/n}}
      merge: {server_tags: [$tplYaml: "{{ .Release.Name }}"]}
  clients: {$G: *anyone}
  sys: true
  varz: {tags: [nats]}
