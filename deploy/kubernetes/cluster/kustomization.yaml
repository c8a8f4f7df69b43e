# Three Orleans silos. Before: kubectl create namespace coord, and the secret coord-certificates
# (docs/service/deployment.md).
# Say where clients without a login may come from. `any` is safe only if your cluster enforces network.yaml:
#   kubectl -n coord create configmap coord-settings --from-literal=Coord__AllowAnonymous=10.0.1.0/24
# Then: kubectl apply -k deploy/kubernetes/cluster -n coord
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
labels:
  - pairs:
      app.kubernetes.io/name: coord
    includeSelectors: true
    includeTemplates: true
resources:
  - services.yaml
  - statefulset.yaml
  - disruption.yaml
  - network.yaml
images:
  - name: coord
    newTag: latest
