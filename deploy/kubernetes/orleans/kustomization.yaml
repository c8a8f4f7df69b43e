# Three silos whose membership is in PostgreSQL; ../cluster needs no database. Before: kubectl create namespace coord,
# and the secrets that docs/DEPLOYMENT.md names. Then: kubectl apply -k deploy/kubernetes/orleans -n coord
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
