"""`momlint check` finds a loop however Compose supplies the config, and proves nothing if the config is unknown."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.paths import CHECKOUT
from tests.support.repositories import check, codes, mosquitto, verdict, write

CONFIG = "/mosquitto/config/mosquitto.conf"
IMAGE = "image: eclipse-mosquitto"


def deploy(edge: str, files: dict[str, str]) -> None:
    """Write a hub that forwards to `edge`, and the given definition of `edge`."""
    hub = f"{IMAGE}, volumes: ['./one.conf:{CONFIG}']"
    write({"compose.yml": f"services:\n  hub: {{{hub}}}\n  edge: {{{edge}}}\n", "one.conf": mosquitto("edge"), **files})


def test_example_reports_the_loop_in_the_inline_config() -> None:
    folder = CHECKOUT / "examples/formats/compose"
    (finding,) = check(str(folder)).findings
    line, column = finding.span.start
    assert finding.code == "MOM801"
    assert Path(finding.file).read_text().splitlines()[line - 1][column - 1 :] == "topic sensors/# out 1"


@pytest.mark.parametrize(
    ("edge", "files"),
    [
        ("build: x", {"x/Dockerfile": f"FROM eclipse-mosquitto\nCOPY two.conf {CONFIG}"}),
        ("build: x", {"x/Dockerfile": "FROM alpine\nWORKDIR /app\nCOPY . .\nCMD mosquitto -c two.conf"}),
        ("build: x", {"x/Dockerfile": f"FROM eclipse-mosquitto\nCOPY --from=tools /out/ /\nCOPY two.conf {CONFIG}"}),
        (
            f"{IMAGE}, working_dir: /c, volumes: ['$PWD/x:/c', 'data:/mosquitto/data'], command: mosquitto -c two.conf",
            {},
        ),
        (IMAGE, {"compose.prod.yml": f"services: {{edge: {{volumes: ['./x/two.conf:{CONFIG}']}}}}"}),
        (
            "extends: {file: x/a.yml, service: a}",
            {"x/a.yml": f"services:\n  a: {{{IMAGE}, volumes: ['./two.conf:{CONFIG}']}}"},
        ),
        (f"{IMAGE}, environment: [PASSWORD=$UNSET], volumes: ['./$DIR/two.conf:{CONFIG}']", {".env": "DIR=x"}),
    ],
)
def test_loop_is_found(edge: str, files: dict[str, str]) -> None:
    deploy(edge, {"x/two.conf": mosquitto("hub"), **files})
    assert codes(check()) == ["MOM801 error"]


@pytest.mark.parametrize(
    "edge",
    [
        f"{IMAGE}, volumes: ['config:/mosquitto/config']",
        f"{IMAGE}, volumes: ['$UNSET:{CONFIG}']",
        f"{IMAGE}, volumes: [$UNSET]",
        f"{IMAGE}, command: $UNSET",
        f"{IMAGE}, env_file: [missing.env, other.env]",
        f"{IMAGE}, ports: [[1]]",
        "image: $UNSET",
        "build: missing",
        "extends: {file: missing.yml, service: a}",
    ],
)
def test_unknown_peer_config_is_incomplete(edge: str) -> None:
    deploy(edge, {})
    assert verdict(check()).startswith("Incomplete")
