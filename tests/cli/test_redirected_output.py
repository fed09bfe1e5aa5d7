"""`main` writes the same output to `io.StringIO` as to a pipe."""

import io
import re
import shlex
from contextlib import redirect_stderr, redirect_stdout
from pathlib import Path

import pytest

from momlint.cli import main
from momlint.run.settings import FORMATS

pytestmark = pytest.mark.usefixtures("empty_folder")

SOUND = """\
momlint: 1
brokers: [oslo, bern, győr]
links: [[oslo, bern], [oslo, győr], [bern, győr]]
topics:
  prices: {publishers: [oslo], subscribers: [bern, győr]}
failures: {tolerate: single-link}
"""
COMMANDS = [
    *(f"check cut.yaml --no-cache --format {name}" for name in FORMATS),
    "check absent.yaml",
    "check --bsae",
    "--help",
    "--version",
    "check -h",
    "inspect sound.yaml",
    "fix --diff misspelt.yaml",
    "view sound.yaml",
    "view sound.yaml --svg",
    "trace sound.yaml --from oslo --to győr",
    "why sound.yaml --from oslo --to győr --format json",
    "diff sound.yaml cut.yaml --format markdown",
    "explain MOM502",
    "config show",
    "rules --format json",
    "plan sound.yaml",
    "verify sound.yaml",
    "import mosquitto.conf",
    "init --from mosquitto mosquitto.conf",
    "render sound.yaml --to yaml",
    "schema --of config",
]


def without_times(text):
    return re.sub(r'(time="|seconds": )[0-9.e-]+', r"\1", text)


def redirected(arguments):
    with redirect_stdout(io.StringIO()) as out, redirect_stderr(io.StringIO()) as err:
        code = main(arguments)
    return code, out.getvalue(), err.getvalue()


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.sample(10)
def test_a_text_stream_gets_the_same_output(run, command):
    Path("sound.yaml").write_text(SOUND, encoding="utf-8")
    Path("cut.yaml").write_text(SOUND.replace(", [bern, győr]]", "]"), encoding="utf-8")
    Path("misspelt.yaml").write_text(SOUND.replace("[oslo, bern]", "[oslo, bren]"), encoding="utf-8")
    Path("mosquitto.conf").write_text("listener 1883\nconnection up\naddress hub:1883\ntopic a/# out 1\n")
    arguments = shlex.split(command)
    piped = run(*arguments)
    code, out, err = redirected(arguments)
    assert out or err
    assert "internal error" not in err
    assert (code, without_times(out), err) == (piped.code, without_times(piped.out), piped.err)


def test_the_language_server_refuses_a_text_stream():
    code, _, err = redirected(["lsp"])
    assert (code, err) == (2, "momlint: error: the language server needs a standard output that takes bytes\n")
