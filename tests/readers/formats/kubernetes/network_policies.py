"""Builds NetworkPolicies."""

import yaml

from tests.readers.formats.kubernetes.manifests import dump, resource

DENY = "{podSelector: {}}"
FROM_EDGE = "{podSelector: {}, ingress: [{from: [{podSelector: {matchLabels: {app: edge}}}]}]}"


def policy(spec, name="rules", namespace=None, kind="NetworkPolicy", version="networking.k8s.io/v1"):
    return dump(resource(kind, name, spec=yaml.safe_load(spec)) | {"apiVersion": version}, namespace=namespace)
