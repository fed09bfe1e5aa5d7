"""Tests the help for a filter that another one shadows."""

import pytest

import momlint

PLAIN, PREFIXED = "topic alarm/# out 1", 'topic # out 1 "" site/'
NARROW_PREFIXED = 'topic alarm/# out 1 "" urgent/'


@pytest.mark.parametrize(
    ("lines", "advice"),
    [((PLAIN, PREFIXED), "comes last wherever it stands"), ((PREFIXED, NARROW_PREFIXED), "move this filter above")],
)
def test_mosquitto_gets_no_advice_to_move_a_filter_that_is_already_above(lines, advice, tmp_path):
    file = tmp_path / "mosquitto.conf"
    file.write_text("\n".join(["connection hub", "address hub.example:1883", *lines, ""]))
    (finding,) = [finding for finding in momlint.check([file]).findings if finding.code == "MOM805"]
    assert advice in finding.help
