apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: logistics
resources:
  - cluster.yaml
  - routing.yaml
  - federation.yaml
