# Three silos without Orleans: the ensemble alone. Before: kubectl create namespace coord, and the secret
# coord-certificates. Then: kubectl apply -k deploy/kubernetes/standalone -n coord
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../cluster
patches:
  - path: silo.yaml
