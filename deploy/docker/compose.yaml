# Three nodes with TLS, sign-in and backups on one machine: docs/how-to/deploy-in-containers.md.
name: hearth

x-container: &container
  image: hearth
  pull_policy: never
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *container
  depends_on: { keys: { condition: service_completed_successfully } }
  restart: unless-stopped
  stop_grace_period: 60s
  ulimits: { nofile: 65536 }
  # The nodes differ only in their number. One whose volume was removed copies its data from the others.
  entrypoint:
    - sh
    - -ec
    - |
      umask 077
      sed "s/@ID@/$$NODE_ID/" /etc/hearth/node.toml.in > /tmp/node.toml
      exec hearth serve --config /tmp/node.toml --rebuild
  configs: [{ source: node, target: /etc/hearth/node.toml.in }]
  healthcheck:
    test: [CMD, curl, --fail, --silent, --noproxy, "*", --cacert, /etc/hearth/keys/cluster.pem, "https://localhost:7403/readyz?for=hazards"]
    interval: 10s
    start_period: 60s

services:
  # Creates the cluster's keys once, in a volume of their own.
  keys:
    <<: *container
    build: { context: ../.., dockerfile: deploy/docker/Dockerfile, args: [HEARTH_COMMIT] }
    network_mode: none
    entrypoint:
      - sh
      - -ec
      - test -e /etc/hearth/keys/cluster.pem || hearth keys create --cluster-id hearth-compose --out /etc/hearth/keys/cluster.pem
    volumes: ["keys:/etc/hearth/keys"]
  node1:
    <<: *node
    environment: { NODE_ID: "1" }
    volumes: ["node1:/var/lib/hearth", "keys:/etc/hearth/keys:ro", "backups:/backups"]
    ports: ["127.0.0.1:7400:7400", "127.0.0.1:7401:7401", "127.0.0.1:7403:7403"]
  node2:
    <<: *node
    environment: { NODE_ID: "2" }
    volumes: ["node2:/var/lib/hearth", "keys:/etc/hearth/keys:ro", "backups:/backups"]
  node3:
    <<: *node
    environment: { NODE_ID: "3" }
    volumes: ["node3:/var/lib/hearth", "keys:/etc/hearth/keys:ro", "backups:/backups"]

volumes: { keys: {}, backups: {}, node1: {}, node2: {}, node3: {} }

configs:
  node: { file: node.toml.in }
