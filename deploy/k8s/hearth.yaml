# Three nodes: kubectl apply -f deploy/k8s/hearth.yaml (image `hearth`, built from deploy/docker).
apiVersion: v1
kind: ConfigMap
metadata: { name: hearth, labels: { app: hearth } }
data:
  # insecure: the NetworkPolicy below says who reaches the ports.
  node.toml: |
    [node]
    id = @ID@
    group = "main"
    cluster_id = "hearth-k8s"
    dir = "/var/lib/hearth"
    insecure = true
    [listen]
    grpc = "0.0.0.0:7400"
    flight = "0.0.0.0:7401"
    raft = "0.0.0.0:7402"
    http = "0.0.0.0:7403"
    [cluster]
    members = [
        { id = 1, grpc = "hearth-0.hearth-nodes:7400", flight = "hearth-0.hearth-nodes:7401", raft = "hearth-0.hearth-nodes:7402", http = "hearth-0.hearth-nodes:7403" },
        { id = 2, grpc = "hearth-1.hearth-nodes:7400", flight = "hearth-1.hearth-nodes:7401", raft = "hearth-1.hearth-nodes:7402", http = "hearth-1.hearth-nodes:7403" },
        { id = 3, grpc = "hearth-2.hearth-nodes:7400", flight = "hearth-2.hearth-nodes:7401", raft = "hearth-2.hearth-nodes:7402", http = "hearth-2.hearth-nodes:7403" },
    ]
---
# The nodes' own names; they must resolve before a node is ready.
apiVersion: v1
kind: Service
metadata: { name: hearth-nodes, labels: { app: hearth } }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: hearth }
  ports:
    - { name: raft, port: 7402 }
---
# For clients: any ready node will do.
apiVersion: v1
kind: Service
metadata: { name: hearth, labels: { app: hearth } }
spec:
  selector: { app: hearth }
  ports:
    - { name: grpc, port: 7400 }
    - { name: flight, port: 7401 }
    - { name: http, port: 7403 }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: hearth }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: hearth } }
---
# There is no sign-in: whom this lets in can read and write everything. Raft is among the nodes only.
# Clients are pods with the label hearth-client=true, here or in a namespace that has the same label:
# kubectl label namespace NAME hearth-client=true
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: hearth }
spec:
  podSelector: { matchLabels: { app: hearth } }
  policyTypes: [Ingress]
  ingress:
    - from: [{ podSelector: { matchLabels: { app: hearth } } }]
    - from:
        - podSelector: { matchLabels: { hearth-client: "true" } }
        - namespaceSelector: { matchLabels: { hearth-client: "true" } }
          podSelector: { matchLabels: { hearth-client: "true" } }
      ports: [{ port: 7400 }, { port: 7401 }, { port: 7403 }]
    # Prometheus, as its charts label it. Put the name of its namespace here.
    - from:
        - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } }
          podSelector: { matchLabels: { app.kubernetes.io/name: prometheus } }
      ports: [{ port: 7403 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: hearth, labels: { app: hearth } }
spec:
  serviceName: hearth-nodes
  replicas: 3
  # All must be up once to found the cluster, a majority later, before a node is ready.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: hearth } }
  template:
    metadata:
      labels: { app: hearth }
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "7403" }
    spec:
      terminationGracePeriodSeconds: 60
      securityContext: { runAsUser: 7400, runAsNonRoot: true, fsGroup: 7400 }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app: hearth } }
      containers:
        - name: hearth
          image: hearth
          imagePullPolicy: IfNotPresent
          # hearth-0 is node 1, and so on.
          command: ["sh", "-c", 'sed "s/@ID@/$((${HOSTNAME##*-} + 1))/" /etc/hearth/node.toml > /tmp/node.toml && exec hearth serve --config /tmp/node.toml --rebuild']
          # Clients are sent here until every machine has heard that the pod ends.
          lifecycle: { preStop: { exec: { command: ["sleep", "5"] } } }
          ports:
            - { name: grpc, containerPort: 7400 }
            - { name: flight, containerPort: 7401 }
            - { name: raft, containerPort: 7402 }
            - { name: http, containerPort: 7403 }
          startupProbe: { httpGet: { path: /livez, port: http }, periodSeconds: 5, failureThreshold: 120 }
          livenessProbe: { httpGet: { path: /livez, port: http }, periodSeconds: 10, failureThreshold: 6 }
          # Without a majority no node is ready. They find each other again by hearth-nodes, which lists all.
          readinessProbe: { httpGet: { path: "/readyz?for=hazards", port: http }, periodSeconds: 5 }
          resources: { requests: { cpu: "1", memory: 2Gi }, limits: { memory: 4Gi } }
          volumeMounts:
            - { name: config, mountPath: /etc/hearth }
            - { name: data, mountPath: /var/lib/hearth }
      volumes:
        - { name: config, configMap: { name: hearth } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 100Gi } } }
