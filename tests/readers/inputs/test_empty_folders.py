"""Folders without a broker, and ``--allow-empty``."""

import pytest

from tests.support.repositories import mosquitto, run, write

pytestmark = pytest.mark.usefixtures("repository")

NO_BROKER = {"compose.yaml": "services:\n  db:\n    image: postgres:16\n"}


@pytest.mark.parametrize("files", [NO_BROKER, {"notes.txt": "text\n"}])
@pytest.mark.parametrize(
    ("options", "settings", "code"), [([], "", 2), (["--allow-empty"], "", 0), ([], "allow-empty = true", 0)]
)
def test_a_folder_without_brokers_is_not_incomplete(files, options, settings, code, capsys):
    write({**files, "momlint.toml": settings})
    assert run("check", "--strict", *options) == (code, "No files were checked.\nNothing to prove: found no brokers.\n")
    assert ("--allow-empty" in capsys.readouterr().err) == bool(code)


def test_a_missing_path_fails_even_if_empty_folders_are_allowed():
    write({"a.conf": mosquitto("b")})
    code, output = run("check", "--allow-empty", "a.conf", "missing")
    assert (code, "Incomplete" in output) == (2, True)
