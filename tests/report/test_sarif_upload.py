"""Tests that GitHub's upload action learns nothing about a secret from a SARIF report. All secrets are made up."""

import json

import pytest

from tests.support.repositories import run, write
from tests.support.sarif_upload import BRIDGE, KEY, SECRETS, hashes_of, upload

pytestmark = pytest.mark.usefixtures("empty_folder")


def test_the_model_gives_the_hashes_in_the_tests_of_github():
    assert hashes_of("") == ["c129715d7a2bc9a3:1"]
    expected = ["271789c17abda88f:1", "54703d4cd895b18:1", "180aee12dab6264:1", "a23a3dc5e078b07b:1"]
    assert hashes_of(" a\nb\n  \t\tc\n d") == expected
    assert hashes_of("Lorem ipsum dolor sit amet.\r\n" * 10)[5:7] == ["a7f2ff13bc495cf2:6", "a7f2ff1481e87703:1"]


@pytest.mark.parametrize("line_end", ["\n", "\r\n"])
def test_an_upload_of_the_plain_report_logs_no_hash(line_end):
    write({"mosquitto.conf": BRIDGE.format(SECRETS[0]).replace("\n", line_end)})
    log = json.loads(run("check", "--format", "sarif")[1])
    has_hash = {
        result["locations"][0]["physicalLocation"]["region"]["startLine"]: KEY in result["partialFingerprints"]
        for result in log["runs"][0]["results"]
    }
    assert (has_hash[3], has_hash[5]) == (False, True)
    assert upload(log, ".")[1] == []
