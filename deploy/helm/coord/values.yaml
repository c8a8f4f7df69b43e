# `orleans`: silos of an Orleans cluster, so applications can call grains too. `standalone`: only the ensemble.
host: orleans

# The number of voters: 1, 3, 5 or 7. It must not change. To add a voter later, use `coord member promote`.
# Only 1, which permits no further silo, can be raised with `orleans`. Delete the first pod after that upgrade.
voters: 3
# The number of silos. With `orleans`, the ones beyond `voters` are observers. With `standalone`, use the same number.
replicas: 3
# Allows an upgrade to lower `replicas`. Remove those members first, with `coord member remove`, which moves
# their namespaces away. A pod that is still ready has not been removed, and the upgrade is refused.
confirmScaleDown: false
# `OnDelete` updates a pod only when you delete it. Use it to repair an ensemble in which a silo is down.
updateStrategy: RollingUpdate

image:
  repository: coord
  # By default the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The secret with the certificate that silos show each other (tls.crt, tls.key, ca.crt). cert-manager can create it.
certificates:
  secret: coord-certificates

# A secret with a certificate for clients (the same three keys). If set, clients without TLS are refused, and the admin
# port uses HTTPS.
clientCertificates:
  secret: ""

# Other settings, with the names from docs/reference/settings.md: `TickTimeMs: 1000`, `ClientTls:Port: 2281`.
# With `AdminTls: true` alone, the admin port shows the certificate of `certificates`.
#
# Without `clientCertificates`, one of these must say who is served:
#   AllowAnonymous: 10.0.1.0/24     the networks of clients without a login
#   AllowAnonymous: any             whoever the network policy lets in; every pod, if your cluster enforces none
#   RequireAuth: sasl               nobody without a login
# If a service mesh's sidecar connects from 127.0.0.1, all clients seem to be in the silo's pod. Then set `RequireAuth`,
# `AdminLogin: true` and `FourLetterWords: srvr`. Istio's 127.0.0.6 counts as another machine.
settings: {}

# Backups (docs/service/backup.md). For a bucket, put `Backup:To: s3://BUCKET/PREFIX` into `settings`, and give the
# silos either keys or a role (`serviceAccount`). For a folder, name a volume.
backup:
  # A secret whose keys become variables: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION.
  credentialsSecret: ""
  # One volume that all silos share (ReadWriteMany): `persistentVolumeClaim: {claimName: coord-backup}`, or `nfs: …`.
  # It is mounted at /backup, which becomes the default of `Backup:To`.
  volume: {}

serviceAccount:
  create: false
  # By default the release's name if `create` is set, and else the namespace's default account.
  name: ""
  # For a role on EKS: `eks.amazonaws.com/role-arn: arn:aws:iam::ACCOUNT:role/NAME`.
  annotations: {}

storage:
  size: 10Gi
  # By default the cluster's storage class. The log needs a disk with fast syncs.
  className: ""

# The default limits follow the limit on memory (docs/reference/limits.md). 2Gi allow 5,000 connections to each silo.
resources:
  requests: {cpu: 500m, memory: 512Mi}
  limits: {memory: 2Gi}

# `required`: never two silos on one machine. `preferred`: only if there is no other machine, for small test clusters.
antiAffinity: required
nodeSelector: {}
tolerations: []
podAnnotations: {}

# Ports for Coord's namespaces (docs/service/namespaces.md), in the Service and the network policy:
# `{first: 2200, last: 2219}`. Only ZooKeeper clients need them. .NET, grains and `coord` name a namespace on port 2181.
namespacePorts: {}

networkPolicy:
  enabled: true
  # Namespaces with these labels can connect to the port for clients, and to the port with the metrics.
  clients: {coord-client: "true"}
  monitoring: {coord-monitoring: "true"}

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 15s
  # If the admin port uses HTTPS, Prometheus trusts ca.crt of `clientCertificates`, or else of `certificates`, and expects
  # the name SERVICE.NAMESPACE. Any other `tlsConfig` of the operator goes here.
  tlsConfig: {}
