# Three Orleans silos that need no database. Before: kubectl create namespace coord, and the secret coord-certificates
# (docs/DEPLOYMENT.md). Then: kubectl apply -k deploy/kubernetes/cluster -n coord
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../orleans
patches:
  - path: silo.yaml
