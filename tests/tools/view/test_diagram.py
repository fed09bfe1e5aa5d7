"""Test the faults, groups, labels and source locations of diagrams."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.tools.view.diagram import Picture
from momlint.tools.view.gathering import gather
from momlint.tools.view.image import svg
from momlint.tools.view.page import data_of, page
from tests.support.paths import CHECKOUT
from tests.tools.view.topologies import bridge, mosquitto, ring

OPTIONS = Options(engine="graph")
EXAMPLES = CHECKOUT / "examples"


def test_a_loop_marks_the_parallel_bridge_that_carries_it(tmp_path: Path) -> None:
    (picture,) = gather(ring(tmp_path), OPTIONS).pictures
    assert [link.filters[0] for link in picture.links if link.fault == "fault"] == ["alarm/#"] * 3
    assert [broker.id for broker in picture.brokers if broker.fault] == ["a", "b", "c"]
    assert svg(picture).count('class="link path"') == 4  # One is in the legend.


def red_filters(picture: Picture) -> list[str]:
    return [line.text for connector in picture.connectors for line in connector.label if line.is_faulty]


def test_only_the_filter_that_loops_is_red(tmp_path: Path) -> None:
    north, south = bridge("x", "b", "alarm/# out") + "topic data/# out\n", bridge("y", "a", "alarm/# out")
    (picture,) = gather(mosquitto(tmp_path, a=north, b=south), OPTIONS).pictures
    assert red_filters(picture) == ["alarm/#", "alarm/#"]
    assert svg(picture).count('<text class="fault"') == 2


@pytest.mark.slow
def test_a_broken_requirement_marks_the_filter_to_change(tmp_path: Path) -> None:
    shutil.copytree(EXAMPLES / "formats/requirements", tmp_path, dirs_exist_ok=True)
    standby = tmp_path / "standby.conf"
    standby.write_text(standby.read_text().replace("telemetry", "telemetri"))
    (picture,) = gather([str(path) for path in sorted(tmp_path.iterdir())], OPTIONS).pictures
    assert red_filters(picture) == ["factory/+/telemetri/#"]
    assert [broker.id for broker in picture.brokers if broker.fault] == []


def test_single_points_of_failure_are_risks(tmp_path: Path) -> None:
    links = ", ".join(f"{{between: [{ends}]}}" for ends in ("a, b", "b, c", "c, a", "c, d"))
    (tmp_path / "topology.yaml").write_text(f"momlint: 1\nbrokers: {{a: , b: , c: , d: }}\nlinks: [{links}]\n")
    (picture,) = gather([str(tmp_path / "topology.yaml")], OPTIONS).pictures
    marked = {element.id: element.fault for element in (*picture.brokers, *picture.links) if element.fault}
    assert marked == {"c": "risk", "c--d": "risk"}


def test_duplicates_mark_both_parallel_bridges(tmp_path: Path) -> None:
    parallel = bridge("x", "b", "other out") + bridge("y", "b", "t/# out") + bridge("z", "b", "t/+ out")
    (picture,) = gather(mosquitto(tmp_path, a=parallel, b=""), OPTIONS).pictures
    assert [link.filters for link in picture.links if link.fault == "fault"] == [("t/#",), ("t/+",)]


@pytest.mark.slow
def test_similar_edges_collapse_and_unusual_ones_stay_visible(tmp_path: Path) -> None:
    edges = {f"edge{n}": bridge(f"up{n}", "hub", f"site/{n}/# out") for n in range(22)}
    edges["edge3"] = bridge("up3", "hub", "sight/3/# out")
    edges["edge4"] = bridge("up4", "hub", "site/4/# in")
    (picture,) = gather(mosquitto(tmp_path, hub="", **edges), OPTIONS).pictures
    labels = sorted([line.text for line in box.label] for box in picture.boxes)
    assert labels == [["edge3"], ["edge4"], ["edge…", "20 brokers"], ["hub"]]
    assert {connector.label[-1].text for connector in picture.connectors} == {"site/…/#", "sight/3/#", "site/4/#"}


def test_labels_keep_markup_as_text_and_mask_secrets(tmp_path: Path) -> None:
    markup, secret = '"]; x -> y [label=<<B>\\N</B>>]', "mqtt://user:hunter2hunter2@a-rather-long-host.example/t"
    file = tmp_path / "topology.yaml"
    file.write_text(
        "momlint: 1\nbrokers: {a: , b: }\nrouting: {protocol: relay}\n"
        f"links: [{{from: a, to: b, topics: {json.dumps([{'filter': markup}, {'filter': secret}])}}}]\n"
    )
    content = gather([str(file)], OPTIONS)
    (picture,) = content.pictures
    assert picture.connectors[0].label[0].text == markup
    for output in (page(content, "t"), svg(picture)):
        assert "hunter2" not in output
        assert "<B>" not in output


def test_inline_compose_configuration_is_located_in_the_compose_file(tmp_path: Path) -> None:
    lines = ["services:"]
    for name in "ab":
        mount = f"{{source: {name}, target: /mosquitto/config/mosquitto.conf}}"
        lines.append(f"  {name}: {{image: eclipse-mosquitto, configs: [{mount}]}}")
    lines.append("configs:")
    for name, other in ("ab", "ba"):
        content = ["listener 1883", "allow_anonymous true", *bridge(name, other, "t/# out").splitlines()]
        lines += [f"  {name}:", "    content: |", *(f"      {line}" for line in content)]
    file = tmp_path / "compose.yaml"
    file.write_text("\n".join(lines) + "\n")
    data = data_of(gather([str(file)], OPTIONS), "t")
    assert {name for name, _ in data["places"]} == {str(file)}
    links = data["estates"][0]["links"]
    assert [lines[data["places"][link["at"]][1] - 1].strip() for link in links] == ["topic t/# out"] * 2
    assert [link["fault"] for link in links] == ["fault", "fault"]
