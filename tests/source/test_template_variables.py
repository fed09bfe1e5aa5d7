"""Placeholders expand as in a shell, and stay unknown if their value is."""

import subprocess

import pytest

from momlint.source.placeholders import expand, unknown_names


@pytest.mark.parametrize("value", ["", "yes"])
@pytest.mark.parametrize("text", ["${TLS}", "${TLS:-tcp}", "${TLS:=tcp}", "${TLS:+ssl}", "${TLS:-+}", "${TLS:-1:2}"])
def test_a_known_variable_expands_as_in_a_shell(text, value):
    expected = subprocess.check_output(["/bin/sh", "-c", f'printf %s "{text}"'], env={"TLS": value}, text=True)
    assert expand(text, {"TLS": value}) == expected


@pytest.mark.parametrize("text", ["${HOST}", "${HOST:+ssl}", "${HOST:?set it}", "${HOST:0:3}"])
def test_an_unknown_variable_without_a_default_stays_a_placeholder(text):
    assert unknown_names(expand(text, {})) == ["HOST"]


@pytest.mark.parametrize(
    ("text", "expected"),
    [("${HOST:-hub}", "hub"), ("${HOST:-+/#}", "+/#"), ("${host:hub:61616}", "hub:61616"), ("${port:1883}", "1883")],
)
def test_an_unknown_variable_takes_its_default(text, expected):
    assert expand(text, {}) == expected


def test_a_substring_is_not_the_whole_value():
    assert unknown_names(expand("${HOST:0:3}", {"HOST": "hub-east"})) == ["HOST"]
