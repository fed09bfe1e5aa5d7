"""A mounted file that the repository lacks gets advice that needs no running broker."""

import shutil
from pathlib import Path

import pytest

from tests.support.paths import TESTS
from tests.support.repositories import check

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]


@pytest.mark.parametrize("name", ["rabbitmq.conf", "definitions.json"])
def test_the_advice_is_to_add_the_file(name):
    shutil.copytree(TESTS / "journeys/bikes", ".", dirs_exist_ok=True)
    Path("deploy/rabbitmq", name).unlink()
    (gap,) = [finding for finding in check("compose.yaml").findings if finding.code == "MOM816"]
    assert "add it or correct its path" in gap.help
