"""Tests the recipe for a new broker product: one new folder, and one entry in the registry.

The product is an MQTT broker whose configuration has lines of the form ``forward FILTER HOST``.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.recipes.copied_source import CopiedSource
from tests.support.repositories import mosquitto, write

DESCRIPTION = """\
from momlint.readers.products.mqtt import FAMILY
from momlint.readers.products.product import Product, has_line

TOY = Product(
    "toy",
    "Toy",
    FAMILY,
    ("toy.conf",),
    (".toy",),
    lambda data: has_line(data, b"forward "),
    f"{__name__}.reader:read",
    writer=f"{__name__}.writer:ToyWriter",
)
"""
READER = """\
from momlint.base.phrasing import phrase
from momlint.model.network.locations import TOP, At
from momlint.model.network.model import End, Filter, Route
from momlint.readers.products.mqtt.server import add_ports, add_server
from momlint.readers.products.settings import open_config, peer_address


def read(file, context):
    broker, _ = open_config("toy", file, context)
    add_server(broker, TOP)
    add_ports(broker, 1883)
    for number, line in enumerate(broker.texts[0][1].lines):
        at = At(number, 0, number, len(line))
        match line.split():
            case ["forward", pattern, host]:
                remote = End(addresses=(peer_address(broker, f"{host}:1883", at, "address", context.variables),))
                broker.routes.append(Route(f"line-{number + 1}", at, True, (Filter(pattern, "", "", at),), remote))
            case [_, *_]:
                broker.incomplete(at, phrase("toy-line-not-read"), "write `forward FILTER HOST`")
    return broker
"""
WRITER = """\
from momlint.source.writer import Writer


class ToyWriter(Writer):
    def disconnect(self, site):
        self.cut_lines([site.row])

    remove_forwarding = disconnect
"""
REGISTRY = "momlint/readers/products/registry.py"


@pytest.fixture(scope="module")
def source(tmp_path_factory: pytest.TempPathFactory) -> CopiedSource:
    copy = CopiedSource(tmp_path_factory.mktemp("source"))
    files = {"__init__": DESCRIPTION, "reader": READER, "writer": WRITER}
    copy.add({f"momlint/readers/products/toy/{name}.py": text for name, text in files.items()})
    copy.add({"momlint/messages/toy.json": '{"toy-line-not-read": "this line is not read"}'})
    copy.replace(REGISTRY, "import RABBITMQ\n", "import RABBITMQ\nfrom momlint.readers.products.toy import TOY\n")
    copy.replace(REGISTRY, " QPID,\n", " TOY,\n        QPID,\n")
    return copy


@pytest.mark.slow
def test_only_the_registry_changes(source: CopiedSource) -> None:
    assert source.changed() == [REGISTRY]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("line", "expected"), [("forward t/# hub", ["MOM801"]), ("forward u/# hub", []), ("mirror hub", ["MOM816"])]
)
@pytest.mark.sample(1)
def test_its_bridge_forms_a_loop_with_mosquitto(
    source: CopiedSource, tmp_path: Path, line: str, expected: list[str]
) -> None:
    write({"edge.toy": f"forward own/# hub\n{line}\n", "hub.conf": mosquitto("edge")}, tmp_path)
    assert [finding["code"] for finding in source.findings(tmp_path)] == expected


@pytest.mark.slow
def test_a_manifest_can_name_its_kind(source: CopiedSource, tmp_path: Path) -> None:
    manifest = "momlint: 1\nbrokers:\n  edge: {config: a.txt, kind: toy}\n  hub: {config: b.conf}\n"
    write({"a.txt": "forward t/# hub\n", "b.conf": mosquitto("edge"), "topology.yaml": manifest}, tmp_path)
    assert [finding["code"] for finding in source.findings(tmp_path / "topology.yaml")] == ["MOM801"]


@pytest.mark.slow
def test_fix_uses_its_writer(source: CopiedSource, tmp_path: Path) -> None:
    write({"edge.toy": "forward t/# hub\nforward t/# hub\n", "hub.conf": mosquitto()}, tmp_path)
    source.run("fix", tmp_path)
    assert (tmp_path / "edge.toy").read_text() == "forward t/# hub\n"
