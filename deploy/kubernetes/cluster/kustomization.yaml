# Three Orleans silos. Before: kubectl create namespace coord, and the secret coord-certificates (docs/DEPLOYMENT.md).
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
