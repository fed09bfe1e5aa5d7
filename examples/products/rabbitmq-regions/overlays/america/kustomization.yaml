apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: logistics
resources:
  - ../../base
  - upstream.yaml
patches:
  - path: hostname.yaml
