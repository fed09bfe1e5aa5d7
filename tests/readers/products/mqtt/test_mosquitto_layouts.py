"""Tests Mosquitto configurations of the kinds that public repositories contain."""

import pytest

from tests.support.repositories import check, codes, mosquitto, write

pytestmark = pytest.mark.usefixtures("repository")


@pytest.mark.parametrize(("more", "expected"), [({}, ["MOM816 note"]), ({"conf.d/log.conf": "log_type all\n"}, [])])
def test_a_folder_with_only_an_example_bridge_is_incomplete(more, expected):
    write({"mosquitto.conf": "include_dir conf.d\n", "conf.d/up.conf.example": mosquitto("hub"), **more})
    assert codes(check()) == expected


@pytest.mark.parametrize(
    ("first", "severity", "advice"),
    [
        ("out", "note", "other direction"),
        ('out 0 "" x/', "warning", "other direction"),
        ("both", "warning", "remove it"),
    ],
)
def test_a_two_way_line_that_one_direction_needs_is_kept(first, severity, advice):
    write({"mosquitto.conf": mosquitto("hub", topic=f"a/# {first}\ntopic a/b both")})
    assert {(finding.code, finding.severity, advice in finding.help) for finding in check().findings} == {
        ("MOM805", severity, True)
    }


@pytest.mark.parametrize(("version", "expected"), [("1.4.12", []), ("1.5", ["MOM813 error"])])
def test_mosquitto_1_4_accepts_options_before_their_plugin(version, expected):
    service = f"{{image: 'eclipse-mosquitto:{version}', volumes: ['./a.conf:/mosquitto/config/mosquitto.conf']}}"
    write({"compose.yaml": f"services:\n  a: {service}\n", "a.conf": "auth_opt_host db\nauth_plugin a.so\n"})
    assert codes(check()) == expected
