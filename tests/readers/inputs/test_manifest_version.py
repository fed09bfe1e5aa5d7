"""Tests the ``version`` key of a manifest's brokers."""

from unittest.mock import patch

import pytest

from momlint.readers.products.mqtt import mosquitto as reader
from tests.support.repositories import check, mosquitto, write


def check_version(text):
    manifest = f"momlint: 1\nbrokers:\n  hub:\n    config: hub.conf\n    version: {text}\n"
    write({"hub.conf": mosquitto(), "topology.yaml": manifest})
    return check()


@pytest.mark.parametrize(("text", "numbers"), [("3.10", (3, 10)), ("2", (2,)), ("'v2.0.11-openssl'", (2, 0, 11))])
def test_the_reader_gets_the_version_as_written(repository, text, numbers):
    with patch.object(reader, "read", wraps=reader.read) as read:
        assert check_version(text).summary.complete
    assert read.call_args.args[1].version == (numbers, "the topology file")


def test_an_invalid_version_is_an_error_at_its_value(repository):
    (finding,) = check_version("newest").findings
    assert (finding.code, finding.span.start, finding.message) == (
        "MOM102",
        (5, 14),
        "`newest` is not a version number",
    )
