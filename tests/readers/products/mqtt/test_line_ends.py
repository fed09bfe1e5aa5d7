"""Mosquitto ends a line only at a line feed."""

import pytest

import momlint

LINES = ["# Shop", "listener 1883", "allow_anonymous true", "acl_file acl"]
ACL = ["# All", "topic readwrite #"]


def errors(folder, conf: str, acl: str) -> list[tuple[str, int]]:
    (folder / "mosquitto.conf").write_bytes(conf.encode())
    (folder / "acl").write_bytes(acl.encode())
    findings = momlint.check(["mosquitto.conf"]).findings
    return [(finding.file, finding.span.start.line) for finding in findings if "carriage return" in finding.message]


@pytest.mark.parametrize("end", ["\n", "\r\n", "\r\r\n"])
def test_a_line_feed_ends_a_line(folder, end):
    assert errors(folder, end.join([*LINES, ""]), end.join([*ACL, ""])) == []


@pytest.mark.parametrize(
    ("conf", "line"),
    [("\r".join(LINES), 1), ("# Shop\r\nlistener 1883\rallow_anonymous true\n", 2), ("# a\r# b\rlistener 1883\n", 2)],
)
def test_a_carriage_return_ends_none(folder, conf, line):
    assert errors(folder, conf, "\n".join(ACL)) == [("mosquitto.conf", line)]


def test_two_joined_comments_are_harmless(folder):
    assert errors(folder, "# a\r" + "\n".join(LINES), "\n".join(ACL)) == []


def test_an_access_list_with_carriage_returns(folder):
    assert errors(folder, "\n".join(LINES), "\r".join(ACL)) == [("acl", 1)]
