"""Uses the output of `import` as the design of each example deployment that has links."""

import shutil
from pathlib import Path

import pytest
import yaml

from tests.support.repositories import check, run, write

EXAMPLES = Path(__file__).parents[3] / "examples"
#: The examples that need neither Helm nor Kustomize, and have no unknown value.
NAMES = (
    "activemq ansible artemis artemis-operator bridges cloudformation compose deployment-commands ecs emqx "
    "hub-failover instructions kafka-connect kubernetes mirrormaker nanomq nats-chart qpid rabbitmq "
    "rabbitmq-static-shovels redpanda-connect requirements rsmb scripts services strimzi terraform"
)


@pytest.mark.slow
@pytest.mark.exhaustive(3)
@pytest.mark.parametrize("name", NAMES.split())
def test_an_example_matches_its_imported_topology(name, repository):
    shutil.copytree(EXAMPLES / name, "deploy", ignore=shutil.ignore_patterns("topology.yaml"))
    documents = [*yaml.safe_load_all(run("import", "deploy")[1])]
    assert any(document.get("links") for document in documents)
    for document in documents:
        has_environments = name == "ansible"
        document["deployment"] = {"path": "deploy", "name": document["name"]} if has_environments else "deploy"
        document["design"] = True
    write({"topology.yaml": yaml.safe_dump_all(documents, sort_keys=False)})
    report = check("topology.yaml")
    assert [finding.message for finding in report.findings if finding.code in ("MOM855", "MOM856")] == []
    assert [entry.state for entry in report.verdict.properties if entry.name == "design-conformance"] == ["holds"]
