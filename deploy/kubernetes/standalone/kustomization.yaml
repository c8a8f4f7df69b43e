# Three silos without Orleans: the ensemble alone. Prepare the namespace as ../cluster/kustomization.yaml says.
# Then: kubectl apply -k deploy/kubernetes/standalone -n coord
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../cluster
patches:
  - path: silo.yaml
