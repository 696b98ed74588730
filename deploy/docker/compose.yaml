# Three nodes on one machine: docker compose -f deploy/docker/compose.yaml up --build
# Needs Compose 2.23.1 or newer (docker compose version).
# Cockpit http://localhost:7403/, gRPC localhost:7400, Flight SQL localhost:7401.
name: hearth

x-node: &node
  image: hearth
  build: { context: ../.., dockerfile: deploy/docker/Dockerfile, args: [HEARTH_COMMIT] }
  restart: on-failure
  stop_grace_period: 60s
  # Each node is the same but for its number. One whose volume was removed begins anew from the others.
  entrypoint: ["sh", "-c", 'sed "s/@ID@/$${NODE_ID}/" /etc/hearth/node.toml > /tmp/node.toml && exec hearth serve --config /tmp/node.toml --rebuild']
  configs: [{ source: node, target: /etc/hearth/node.toml }]
  healthcheck:
    test: ["CMD", "hearth", "status", "--addr", "127.0.0.1:7400"]
    interval: 10s
    start_period: 30s

services:
  node1:
    <<: *node
    environment: { NODE_ID: "1" }
    volumes: ["node1:/var/lib/hearth"]
    ports: ["127.0.0.1:7400:7400", "127.0.0.1:7401:7401", "127.0.0.1:7403:7403"]
  node2:
    <<: *node
    environment: { NODE_ID: "2" }
    volumes: ["node2:/var/lib/hearth"]
  node3:
    <<: *node
    environment: { NODE_ID: "3" }
    volumes: ["node3:/var/lib/hearth"]

volumes: { node1: {}, node2: {}, node3: {} }

configs:
  node:
    # insecure: the nodes listen inside compose's own network, and only node1 on loopback outside it.
    content: |
      [node]
      id = @ID@
      group = "demo"
      cluster_id = "hearth-compose"
      dir = "/var/lib/hearth"
      insecure = true
      [listen]
      grpc = "0.0.0.0:7400"
      flight = "0.0.0.0:7401"
      raft = "0.0.0.0:7402"
      http = "0.0.0.0:7403"
      [cluster]
      members = [
          { id = 1, grpc = "node1:7400", flight = "node1:7401", raft = "node1:7402", http = "node1:7403" },
          { id = 2, grpc = "node2:7400", flight = "node2:7401", raft = "node2:7402", http = "node2:7403" },
          { id = 3, grpc = "node3:7400", flight = "node3:7401", raft = "node3:7402", http = "node3:7403" },
      ]
