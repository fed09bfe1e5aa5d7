"""Test that a diagram shows only the placement that the files state."""

from __future__ import annotations

from pathlib import Path
from xml.etree import ElementTree

import pytest

from momlint.tools.view.image import svg
from momlint.tools.view.page import page
from tests.tools.view.deployments import gathered, journey

pytestmark = pytest.mark.slow

PINNED = """\
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata: {name: jobs}
spec:
  replicas: 3
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
          - matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [ZONES]}]
"""


@pytest.mark.parametrize(("zones", "captions"), [("east", ["zone east"]), ("east, west", [])])
def test_only_a_pin_to_one_zone_places_a_member(tmp_path: Path, zones: str, captions: list[str]) -> None:
    content = gathered(tmp_path, {"jobs.yaml": PINNED.replace("ZONES", zones)})
    drawn = ElementTree.fromstring(svg(content.pictures[0]))
    assert ["".join(node.itertext()) for node in drawn.iter() if node.get("class") == "zone"] == captions


def test_the_name_of_a_zone_stays_text(tmp_path: Path) -> None:
    markup = "</script><b>"
    content = gathered(
        tmp_path, journey("shop", ("topology.yaml", "failures:", f'groups: {{"{markup}": [kafka-1]}}\nfailures:'))
    )
    assert markup in {node.text for node in ElementTree.fromstring(svg(content.pictures[0])).iter()}
    assert markup not in page(content, "shop")


def test_each_member_lies_inside_its_rack(tmp_path: Path) -> None:
    racks = {1: "east", 2: "west", 3: "east"}
    edits = (
        ("compose.yaml", f'( +)KAFKA_NODE_ID: "?{number}"?', rf"\g<0>\n\1KAFKA_BROKER_RACK: {rack}")
        for number, rack in racks.items()
    )
    (picture,) = gathered(tmp_path, journey("shop", *edits)).pictures
    (sheet,) = picture.expansions
    inside = [
        [box.label[0].text for box in sheet.part_boxes if 0 < box.x - left < width and 0 < box.y - top < height]
        for left, top, width, height in (zone.frame for zone in sheet.zones)
    ]
    assert inside == [["kafka-1", "kafka-3"], ["kafka-2"]]
