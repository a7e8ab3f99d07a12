# Three nodes of Open-AutoGLM. Kubernetes 1.30 or newer (preStop sleep). The Secrets come first: see README.md beside this file.
#   kubectl -n NAMESPACE apply -f autoglm.yaml
apiVersion: v1
kind: Service
metadata:
  name: autoglm-peers
  labels: {app.kubernetes.io/name: autoglm}
spec:
  # Each pod's address under one name. Not ready ones too: to become ready they must find each other first.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: autoglm}
  ports:
    - {name: gossip, port: 7946, targetPort: gossip, protocol: TCP}
    - {name: gossip-udp, port: 7946, targetPort: gossip-udp, protocol: UDP}
    - {name: raft, port: 7947, targetPort: raft, protocol: TCP}
    - {name: actors, port: 7948, targetPort: actors, protocol: TCP}
---
apiVersion: v1
kind: Service
metadata:
  name: autoglm
  labels: {app.kubernetes.io/name: autoglm}
spec:
  # Any node takes any request.
  selector: {app.kubernetes.io/name: autoglm}
  ports:
    - {name: http, port: 8080, targetPort: http, protocol: TCP}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: autoglm
  labels: {app.kubernetes.io/name: autoglm}
spec:
  serviceName: autoglm-peers
  replicas: 3
  # All at once: none is ready before enough of them have started the cluster together.
  podManagementPolicy: Parallel
  # After a restart a node gets what it missed from the others; it is ready when it has it. Some time for leads to settle before the next one goes.
  minReadySeconds: 20
  updateStrategy: {type: RollingUpdate}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels: {app.kubernetes.io/name: autoglm}
  template:
    metadata:
      labels: {app.kubernetes.io/name: autoglm}
    spec:
      automountServiceAccountToken: false
      # Else the Service would set AUTOGLM_PORT and others, which look like settings.
      enableServiceLinks: false
      # preStop (5 s), drain (30 s), 30 s to close the store, and some.
      terminationGracePeriodSeconds: 75
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels: {app.kubernetes.io/name: autoglm}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: autoglm}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        # Keys must not be readable by everyone; this group may read them.
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: autoglm
          image: open-autoglm:local
          args: ["serve"]
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: AUTOGLM_DATA_DIR, value: /var/lib/autoglm/data}
            - {name: AUTOGLM_CLUSTER_IDENTITY, value: /etc/autoglm/identity}
            - {name: AUTOGLM_CLUSTER_LISTEN, value: "0.0.0.0:7946"}
            - {name: AUTOGLM_CLUSTER_JOIN, value: "autoglm-peers:7946"}
            - {name: AUTOGLM_CLUSTER_EXPECT, value: "3"}
            # The address, not the pod's name: DNS may not have the name yet when the pod starts. Gossip tells of a new one.
            - name: AUTOGLM_CLUSTER_ADVERTISE
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            # Kubernetes 1.35 puts its node's zone on a pod. Version 1.34 does that with the feature
            # gate PodTopologyLabelsAdmission.
            # Elsewhere this is empty, and replicas are placed without regard to zones.
            - name: AUTOGLM_CLUSTER_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            # With TLS, by api.crt of the identity; clients show a key.
            - {name: AUTOGLM_HTTP_LISTEN, value: "0.0.0.0:8080"}
            # As many as the processors requested below; the default would be those of the machine.
            - {name: AUTOGLM_MODEL_WORKERS, value: "2"}
            - {name: AUTOGLM_LOG_FORMAT, value: json}
          ports:
            - {name: http, containerPort: 8080, protocol: TCP}
            - {name: gossip, containerPort: 7946, protocol: TCP}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
            - {name: raft, containerPort: 7947, protocol: TCP}
            - {name: actors, containerPort: 7948, protocol: TCP}
          # The API answers when the node belongs to a cluster: for the first start that takes as long as the pods do to
          # come up. A pod that is killed meanwhile loses nothing, it only tries again.
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            # The Service forgets the pod meanwhile; then SIGTERM drains it.
            preStop: {sleep: {seconds: 5}}
          resources:
            requests: {cpu: "2", memory: 1Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: ["ALL"]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/autoglm}
            - {name: tmp, mountPath: /tmp}
            # The pod's own folder only. What is mounted so does not follow a change of the Secret: restart the pod.
            - {name: identities, mountPath: /etc/autoglm/identity, subPathExpr: $(POD_NAME), readOnly: true}
      volumes:
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
        - name: identities
          projected:
            # pki refuses a key that everyone may read
            defaultMode: 0440
            sources:
              - secret:
                  name: autoglm-identity-0
                  items:
                    - {key: cluster.json, path: autoglm-0/cluster.json}
                    - {key: ca.crt, path: autoglm-0/ca.crt}
                    - {key: node.crt, path: autoglm-0/node.crt}
                    - {key: node.key, path: autoglm-0/node.key}
                    - {key: gossip.key, path: autoglm-0/gossip.key}
                    - {key: callback.secret, path: autoglm-0/callback.secret}
                    - {key: api.crt, path: autoglm-0/api.crt}
                    - {key: api.key, path: autoglm-0/api.key}
                    - {key: admin.hash, path: autoglm-0/admin.hash}
              - secret:
                  name: autoglm-identity-1
                  items:
                    - {key: cluster.json, path: autoglm-1/cluster.json}
                    - {key: ca.crt, path: autoglm-1/ca.crt}
                    - {key: node.crt, path: autoglm-1/node.crt}
                    - {key: node.key, path: autoglm-1/node.key}
                    - {key: gossip.key, path: autoglm-1/gossip.key}
                    - {key: callback.secret, path: autoglm-1/callback.secret}
                    - {key: api.crt, path: autoglm-1/api.crt}
                    - {key: api.key, path: autoglm-1/api.key}
                    - {key: admin.hash, path: autoglm-1/admin.hash}
              - secret:
                  name: autoglm-identity-2
                  items:
                    - {key: cluster.json, path: autoglm-2/cluster.json}
                    - {key: ca.crt, path: autoglm-2/ca.crt}
                    - {key: node.crt, path: autoglm-2/node.crt}
                    - {key: node.key, path: autoglm-2/node.key}
                    - {key: gossip.key, path: autoglm-2/gossip.key}
                    - {key: callback.secret, path: autoglm-2/callback.secret}
                    - {key: api.crt, path: autoglm-2/api.crt}
                    - {key: api.key, path: autoglm-2/api.key}
                    - {key: admin.hash, path: autoglm-2/admin.hash}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: autoglm
  labels: {app.kubernetes.io/name: autoglm}
spec:
  # With three replicas of each shard one node may be away, not two.
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: autoglm}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: autoglm
  labels: {app.kubernetes.io/name: autoglm}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: autoglm}
  policyTypes: [Ingress]
  ingress:
    # The nodes among themselves.
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: autoglm}
      ports:
        - {port: gossip, protocol: TCP}
        - {port: gossip-udp, protocol: UDP}
        - {port: raft, protocol: TCP}
        - {port: actors, protocol: TCP}
    # Whoever may use the API or read the metrics: pods of this namespace with this label, and nobody else. Probes come
    # from the kubelet, which a policy does not hold back.
    - from:
        - podSelector:
            matchLabels: {autoglm.client: "true"}
      ports:
        - {port: http, protocol: TCP}
