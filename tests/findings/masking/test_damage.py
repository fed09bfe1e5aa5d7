"""Test that no command prints a secret, whatever slip of the hand has damaged its file."""

import random
import string
from pathlib import Path

import pytest

from momlint.cli import main
from momlint.report import FORMATS
from tests.deployments.changes.effects.histories import commit
from tests.findings.masking.damage import (
    DAMAGES,
    PLANTED,
    READERS,
    damaged,
    files_of,
    joins_in,
    places_in,
    with_joined_line,
)
from tests.findings.masking.variables import VARIABLES
from tests.support.budget import seeds
from tests.support.repositories import write

#: A mixed secret, a lower-case one and a number.
ALPHABETS = (string.ascii_letters + string.digits, string.ascii_lowercase, string.digits)
QUESTION = ("--from", "east", "--to", "west", "--topic", "a")
COMMANDS = (
    ("check", "--notes=full", "--verbose", *(f"--also={name}=../{name}" for name in FORMATS)),
    ("check", "--base", "HEAD", *(f"--also={name}=../{name}.base" for name in FORMATS)),
    ("diff", "--base", "HEAD"),
    ("baseline", "write", "--output", "../baseline"),
    ("inspect", "--format", "json"),
    ("view",),
    ("import",),
    ("fix", "--diff"),
    ("trace", *QUESTION),
    ("why", *QUESTION),
)
#: An inventory's line that starts with the secret validly declares a host of that name. The manual states this limit.
DECLARES_A_HOST = ("hosts.ini", "line end before")


@pytest.fixture(autouse=True)
def _in_repository(tmp_path, monkeypatch):
    (tmp_path / "repository").mkdir()
    monkeypatch.chdir(tmp_path / "repository")
    write({"momlint.toml": 'engine = "graph"\n'})


def assert_masked(files, changed, secret, capsys):
    """Commit `files` with another secret, and run each command on the `changed` files."""
    write({name: text.replace(PLANTED, secret[::-1]) for name, text in files.items()})
    commit()
    write(changed)
    outputs = {}
    for command in COMMANDS:
        main([*command, "."])
        outputs[command] = "".join(capsys.readouterr())
        assert "internal error" not in outputs[command]
    assert outputs[COMMANDS[0]]
    for path in Path("..").glob("*"):
        if path.is_file():
            outputs[path.name] = path.read_text(encoding="utf-8")
    for name, output in outputs.items():
        for planted in (secret, secret[::-1]):
            offset = output.lower().find(planted[:8].lower())
            assert offset < 0, f"{name}: {output[max(0, offset - 200) : offset + 50]}"


def secret_from(chance):
    return "".join(chance.choices(chance.choice(ALPHABETS), k=12))


def slips_of(reader):
    slips = [(place, damage) for place in places_in(files_of(reader)) for damage in DAMAGES]
    return [(place, damage) for place, damage in slips if (place[0], damage) != DECLARES_A_HOST]


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("reader", READERS)
@pytest.mark.sample(3)
def test_no_output_has_the_secret_of_a_damaged_file(reader, seed, capsys):
    chance = random.Random(f"{reader} {seed}")
    place, damage = chance.choice(slips_of(reader))
    files, secret = files_of(reader), secret_from(chance)
    assert_masked(files, damaged(files, place, damage, secret), secret, capsys)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("reader", [reader for reader in READERS if joins_in(files_of(reader))])
@pytest.mark.sample(3)
def test_no_output_has_a_secret_that_is_joined_to_another_line(reader, seed, capsys):
    chance = random.Random(f"{reader} {seed}")
    files, secret = files_of(reader), secret_from(chance)
    place, target = chance.choice(joins_in(files))
    assert_masked(files, with_joined_line(files, place, target, secret), secret, capsys)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("packaging", VARIABLES)
@pytest.mark.sample(3)
def test_no_output_has_a_secret_whose_variable_replaces_another_value(packaging, seed, capsys):
    chance = random.Random(f"{packaging} {seed}")
    variable, secret = VARIABLES[packaging], secret_from(chance)
    assert_masked(variable.files, variable.misplaced(chance.choice(variable.values()), secret), secret, capsys)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("reader", "file", "damage"),
    [
        ("mosquitto", "east.conf", "line end before"),
        ("mosquitto", "east.conf", "lost line end before"),
        ("mosquitto", "east.conf", "lines joined before"),
        ("ansible", "hosts.ini", "neutral name"),
        ("ansible", "hosts.ini", "lost space before"),
    ],
)
@pytest.mark.sample(1)
def test_a_secret_is_masked_where_a_reader_expects_a_key_or_a_host(reader, file, damage, capsys):
    files, secret = files_of(reader), "zxheronquayw"
    place = next(place for place in places_in(files) if place[0] == file)
    assert_masked(files, damaged(files, place, damage, secret), secret, capsys)
