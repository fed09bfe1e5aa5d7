"""Tests the folders that release 0.11.0 has written. The JSON file has the lines of their files, with their designs."""

import json
from pathlib import Path

import pytest
import yaml

from tests.support.repositories import write
from tests.tools.compose.designs import render

FOLDERS = json.loads(Path(__file__).with_name("folders_of_0_11.json").read_text())
pytestmark = [pytest.mark.every_case, pytest.mark.parametrize("product", FOLDERS)]


@pytest.fixture(autouse=True)
def _folder(product, tmp_path):
    write({path: "".join(f"{line}\n" for line in lines) for path, lines in FOLDERS[product].items()}, tmp_path)


def names_that_hold_data():
    project = yaml.safe_load(Path("deploy/compose.yaml").read_text())
    numbers = json.loads(Path("deploy/momlint-files.json").read_text())["numbers"]
    return project["name"], project["volumes"], {series: numbers[series] for series in numbers if "node" in series}


def test_the_folder_is_still_proved(run):
    code, output, _ = run("check", "topology.yaml")
    assert code == 0
    assert "\nProved: " in output
    assert "The deployment matches its design" in output


def test_the_next_run_keeps_the_volumes_and_says_first_that_clients_need_certificates(run):
    before = names_that_hold_data()
    output = render(run).out
    assert output.splitlines()[1].startswith("The brokers now require TLS and a certificate.")
    assert "and checked them against the design" in output
    assert "new certificate authority" not in output
    assert names_that_hold_data() == before
