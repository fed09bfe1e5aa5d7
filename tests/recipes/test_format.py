"""Tests the recipe for a new packaging format: one new module, and one entry in `readers/formats/registry.py`."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.recipes.copied_source import CopiedSource
from tests.support.repositories import check, codes, mosquitto, write

REGISTRY = "momlint/readers/formats/registry.py"
#: A format with the lines ``NAME IMAGE FILE:PATH``. Each starts a container that mounts one file.
FORMAT = r"""
import re

from momlint.readers.formats.containers import Container
from momlint.readers.formats.filesystem import ContainerFiles, ContainerPaths, host_mount, open_source
from momlint.readers.formats.model import Project, Service
from momlint.source.values import Scalar


def detect(name, data, products):
    return products.distributions.is_mentioned(data.decode())


def read(files, access, variables, products):
    return [_project(open_source(file, access), access) for file in files]


def _project(source, access):
    project = Project(source.file, texts={source.file: source.text}, covers={source.file})
    for line in re.finditer(r"(?m)^(\S+) (\S+) (\S+):(\S+)$", source.text.text):
        name, image, file, path = (Scalar(line[group], source, *line.span(group)) for group in range(1, 5))
        if image.unset:
            project.problems.append(image.unknown("the image"))
            continue
        files = ContainerFiles([host_mount(path.value, file, access)], "/", access)
        container = Container(name.sourced(), image.value, (), (), {}, ContainerPaths(files, project.problems), ())
        networks = {source.file: frozenset([name.value])}
        project.services.append(Service(name.value, container, files, networks=networks))
    return project
"""
ENTRY = '    "pods": Format((".pods",), "momlint.readers.formats.pods:detect", "momlint.readers.formats.pods:read"),\n'
PODS = "".join(
    f"{name} eclipse-mosquitto ./{file}:/mosquitto/config/mosquitto.conf\n"
    for name, file in (("north", "a.conf"), ("south", "b.conf"))
)


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> CopiedSource:
    copy = CopiedSource(tmp_path_factory.mktemp("source"))
    copy.add({"momlint/readers/formats/pods.py": FORMAT})
    copy.replace(REGISTRY, "FORMATS: Final = {\n", f"FORMATS: Final = {{\n{ENTRY}")
    return copy


def write_site(folder: Path, pods: str = PODS) -> Path:
    """Write two brokers that bridge to each other. Only the new format gives them their host names."""
    write({"site.pods": pods, "a.conf": mosquitto("south"), "b.conf": mosquitto("north")}, folder)
    return folder


@pytest.mark.slow
def test_only_the_registry_changes(source: CopiedSource) -> None:
    assert source.changed() == [REGISTRY]


@pytest.mark.slow
def test_the_new_format_links_its_brokers(source: CopiedSource, tmp_path: Path) -> None:
    assert [finding["code"] for finding in source.findings(write_site(tmp_path))] == ["MOM801"]


def test_the_loop_is_not_found_without_the_format(tmp_path: Path) -> None:
    assert "MOM801 error" not in codes(check(write_site(tmp_path)))


@pytest.mark.slow
def test_an_unknown_value_is_a_gap_in_the_new_format(source: CopiedSource, tmp_path: Path) -> None:
    findings = source.findings(write_site(tmp_path, PODS + "west ${IMAGE} ./a.conf:/a.conf\n"))
    (gap,) = (finding for finding in findings if finding["code"] == "MOM816")
    assert (Path(gap["file"]).name, gap["span"]["start"]["line"]) == ("site.pods", 3)
