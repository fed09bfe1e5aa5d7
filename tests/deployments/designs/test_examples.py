"""Follows the guide from the broker files of each example that has links to a design that they match."""

import shutil
from pathlib import Path

import pytest
import yaml

from tests.support.paths import EXAMPLE_FOLDERS
from tests.support.renderers import require_renderers
from tests.support.repositories import check, run

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

#: The examples that need neither Helm nor Kustomize, and have no unknown value.
NAMES = (
    "activemq ansible artemis artemis-operator aws aws-orders bridges cloudformation compose deployment-commands ecs "
    "emqx hub-failover instructions kafka-connect kubernetes mirrormaker nanomq nats-chart qpid rabbitmq "
    "rabbitmq-static-shovels redpanda-connect requirements rsmb scripts services strimzi terraform"
)


def assert_imported_design_matches(*options, **arguments):
    assert run("import", "--design", "-o", "design.yaml", *options)[0] == 0
    assert any(document.get("links") for document in yaml.safe_load_all(Path("design.yaml").read_text()))
    report = check("design.yaml", **arguments)
    assert [finding.message for finding in report.findings if finding.code in ("MOM102", "MOM855", "MOM856")] == []
    assert [entry.state for entry in report.verdict.properties if entry.name == "design-conformance"] == ["holds"]


@pytest.mark.parametrize("name", NAMES.split())
@pytest.mark.sample(5)
def test_an_example_matches_its_imported_design(name):
    shutil.copytree(EXAMPLE_FOLDERS[name], ".", dirs_exist_ok=True)
    assert_imported_design_matches("--no-render")


@pytest.mark.parametrize(
    "name", ["helm", "kustomize", "rabbitmq-regions", pytest.param("retail", marks=pytest.mark.release)]
)
def test_a_rendered_or_large_example_matches_its_imported_design(name):
    require_renderers()
    shutil.copytree(EXAMPLE_FOLDERS[name], ".", dirs_exist_ok=True)
    assert_imported_design_matches(render=None)


def test_a_template_matches_its_imported_design():
    shutil.copytree(EXAMPLE_FOLDERS["templates"], ".", dirs_exist_ok=True)
    assert_imported_design_matches("--var", "HUB=hub", variables={"HUB": "hub"})


@pytest.mark.parametrize(
    "names", [("compose", "compose"), ("bridges", "rabbitmq"), ("ansible", "services"), ("aws", "qpid")]
)
def test_a_folder_with_two_examples_matches_its_imported_design(names):
    for folder, name in zip(("east", "west"), names, strict=True):
        shutil.copytree(EXAMPLE_FOLDERS[name], folder)
    assert_imported_design_matches("--no-render")
