"""The allow-lists for Compose and Kubernetes classify every key of the formats' own schemas.

`MOMLINT_TEST_SCHEMAS` names a folder with the packages ``check-jsonschema`` and ``kubernetes-validate``. CI sets it.
"""

import json
import os
import re
import subprocess
from functools import cache
from pathlib import Path

import pytest

from momlint.base.spelling import is_near
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.kubernetes.admission import review

KUBERNETES = {
    "workload": "DeploymentSpec StatefulSetSpec DaemonSetSpec ReplicaSetSpec ReplicationControllerSpec "
    "JobSpec CronJobSpec",
    "pod": "PodSpec",
    "container": "Container",
    "volume": "Volume",
    "store": "ConfigMap Secret",
    "service": "ServiceSpec",
}
COMPOSE = {"service": "service", "networks": "network", "volumes": "volume", "configs": "config", "secrets": "secret"}


@cache
def schema(pattern):
    if "MOMLINT_TEST_SCHEMAS" not in os.environ:
        pytest.skip("MOMLINT_TEST_SCHEMAS is not set")
    return json.loads(max(Path(os.environ["MOMLINT_TEST_SCHEMAS"]).glob(pattern)).read_bytes())


def properties(node, definitions):
    """Return the keys of a mapping, or of the mappings in a list or under arbitrary names."""
    if "$ref" in node:
        return properties(definitions[node["$ref"].rpartition("/")[2]], definitions)
    found = dict(node.get("properties", {}))
    inner = [*node.get("oneOf", ()), *node.get("allOf", ()), *([node["items"]] if "items" in node else ())]
    for other in (*inner, *(() if found else node.get("patternProperties", {}).values())):
        found |= properties(other, definitions)
    return found


def unclassified(sections, name, node, definitions):
    section = f"{name}.*" if f"{name}.*" in sections else name
    keys = properties(node, definitions)
    assert keys, name
    for key, inner in keys.items():
        if sections[section].find(key) is None:
            yield f"{name}.{key}"
        elif f"{name}.{key}" in sections:
            yield from unclassified(sections, f"{name}.{key}", inner, definitions)


@pytest.mark.slow
@pytest.mark.parametrize("section", KUBERNETES)
def test_kubernetes_fields(section):
    root = schema("kubernetes_validate/*/v*-local/_definitions.json")
    definitions = root.get("definitions") or root["$defs"]
    for kind in KUBERNETES[section].split():
        (node,) = (node for name, node in definitions.items() if name.endswith(f".v1.{kind}"))
        assert [*unclassified(allow_lists("kubernetes"), section, node, definitions)] == []


def mistaken_fields(type_name, node, definitions):
    """Yield each validated field that does not exist, and each real field that would count as a misspelling."""
    fields, real = review.schema().mappings.get(type_name, {}), properties(node, definitions)
    if real:  # A mapping of quantities has no fixed fields.
        yield from fields.keys() - real.keys()
    yield from (key for key in real.keys() - fields.keys() if any(is_near(key, field, 1) for field in fields))
    for field in fields.keys() & real.keys():
        yield from mistaken_fields(fields[field].rstrip("[]!"), real[field], definitions)


@pytest.mark.slow
@pytest.mark.parametrize("kind", review.schema().versions)
def test_validated_kubernetes_fields(kind):
    root = schema("kubernetes_validate/*/v*-local/_definitions.json")
    definitions = root.get("definitions") or root["$defs"]
    (node,) = (node for name, node in definitions.items() if name.endswith(f".v1.{kind}"))
    assert [*mistaken_fields(kind, node, definitions)] == []


@pytest.mark.parametrize("section", ["top", *COMPOSE])
def test_compose_keys(section):
    root = schema("check_jsonschema/builtin_schemas/vendor/compose-spec.json")
    definitions = root.get("definitions") or root["$defs"]
    node = definitions[COMPOSE[section]] if section in COMPOSE else root
    assert [*unclassified(allow_lists("compose"), section, node, definitions)] == []


@pytest.mark.slow
@pytest.mark.parametrize("command", [[], ["up"], ["create"], ["start"]])
def test_compose_options(compose, command):
    usage = subprocess.run([compose, *command, "--help"], capture_output=True, text=True, check=True).stdout
    options = {option for pair in re.findall(r"(?m)^ {2,6}(?:(-\w), )?(--[\w-]+)", usage) for option in pair if option}
    assert options
    assert [option for option in sorted(options) if allow_lists("compose")["option"].find(option) is None] == []
