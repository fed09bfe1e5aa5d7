"""Tests that the written projects follow the table of images."""

import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from momlint.model.facts.images import IMAGES, PROGRAMS
from tests.support.paths import CHECKOUT
from tests.tools.compose.designs import render


def linked_pair(product, keys="{}"):
    kind = {"kafka": ", kind: identity", "nats": ", kind: leaf"}.get(product, "")
    ends = "between: [shop, hub]" if product == "nats" else "from: shop, to: hub"
    topic = "sales/eu" if product == "mosquitto" else "sales.eu"
    return (
        f"momlint: 1\nrouting: {{product: {product}}}\nbrokers:\n  hub: {keys}\n  shop:\n"
        f"links:\n  - {{{ends}{kind}}}\n"
        f"topics:\n  {topic}: {{publishers: [shop], subscribers: [hub]}}\n"
    )


def written_images():
    services = yaml.safe_load(Path("deploy/compose.yaml").read_text())["services"]
    return {
        tuple(service["image"].split("-management")[0].split("-alpine")[0].split(":")) for service in services.values()
    }


@pytest.mark.parametrize("product", ["kafka", "mosquitto", "nats", "rabbitmq"])
def test_each_default_image_is_in_the_table(run, product):
    assert render(run, linked_pair(product)).code == 0
    assert set() < written_images() <= {(image.repository, image.release) for image in IMAGES}


@pytest.mark.parametrize(("product", "version"), [("mosquitto", "2.1.3"), ("nats", "2.11.13"), ("nats", "2.13")])
def test_a_version_without_an_image_is_refused(run, product, version):
    result = render(run, linked_pair(product, f'{{version: "{version}"}}'))
    assert result.code == 1
    assert f"has no image for the version `{version}`" in result.out + result.err
    assert not Path("deploy").exists()


@pytest.mark.parametrize(
    ("product", "version"),
    [("mosquitto", "2.1.4"), ("mosquitto", "2.1.30"), ("nats", "2.19.1"), ("rabbitmq", "4.9.1"), ("kafka", "4.9.1")],
)
def test_a_version_that_the_table_does_not_know_selects_its_tag(run, product, version):
    assert render(run, linked_pair(product, f'{{version: "{version}"}}')).code == 0
    assert version in {release for _, release in written_images()}


def test_the_script_prints_the_tested_release_without_momlint():
    command = [sys.executable, "-I", "-S", CHECKOUT / "scripts" / "tested_release.py", "mosquitto"]
    assert subprocess.check_output(command, text=True) == f"{PROGRAMS['mosquitto'].substitute}\n"


def test_the_jars_of_kafka_have_the_release_of_its_image():
    artifacts = (CHECKOUT / "scripts" / "jars" / "kafka-4.txt").read_text().splitlines()
    releases = {line.rpartition(":")[2] for line in artifacts if line.startswith("org.apache.kafka:")}
    assert releases == {PROGRAMS["kafka"].tested}
