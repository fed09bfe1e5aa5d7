"""Tests that names stay text, that `fix` leaves templates alone, and that links outside the root stay closed."""

from __future__ import annotations

import os
from pathlib import Path

import pytest

from momlint.cli import main
from momlint.report import FORMATS
from tests.support.repositories import mosquitto, write


@pytest.fixture(autouse=True)
def _empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    "command",
    [*(f"check --format {name}" for name in FORMATS), "inspect", "import", "view", "view --format svg"],
)
def test_no_output_has_a_ci_command_or_a_control_character(command: str, capsys) -> None:
    loop = {"a.conf": mosquitto("b", topic="x##vso[task.complete]/# out\ntopic t/# out"), "b.conf": mosquitto("a")}
    write(
        {name: text.replace("connection ", "connection x##[error]") for name, text in loop.items()}, "s\x1b[2J##[group]"
    )
    main([*command.split(), "."])
    output = "".join(capsys.readouterr())
    assert len(output) > 100
    assert [text for text in ("##[", "##vso[", "\x1b") if text in output] == []


@pytest.mark.parametrize(
    "line",
    [
        "{% if alarms | default(false) %}\ntopic alarms/# out\n{% endif %}",
        "{% for name in extra | default([]) %}\ntopic {{ name }} out\n{% endfor %}",
        "{{ more_topics | default('') }}\ntry_private true",
    ],
)
def test_fix_keeps_what_a_template_may_add(line: str) -> None:
    template = mosquitto("a", topic="t/# both") + line + "\n"
    write({"a/mosquitto.conf.j2": mosquitto("b", topic="t/# both"), "b/mosquitto.conf.j2": template})
    main(["fix", "."])
    assert line in Path("b/mosquitto.conf.j2").read_text()
    assert "connection" in Path("b/mosquitto.conf.j2").read_text()


@pytest.mark.parametrize("name", ["compose.yaml", "c.conf", "main.tf", "setup.sh", "topology.yaml", "ignored.conf"])
@pytest.mark.parametrize("is_named", [False, True])
def test_the_target_of_a_link_outside_the_root_is_not_opened(name: str, is_named: bool, monkeypatch, capsys) -> None:
    write(
        {"outside": mosquitto("a"), "in/a.conf": mosquitto("b"), "in/b.conf": mosquitto(), "in/.gitignore": "ignored*"}
    )
    Path("in", name).symlink_to("../outside")
    opened, real_open = [], os.open

    def recording_open(path, *arguments, **options):
        opened.append(os.path.basename(os.path.realpath(path)))
        return real_open(path, *arguments, **options)

    monkeypatch.setattr(os, "open", recording_open)
    code = main(["check", "in", *([f"in/{name}"] if is_named else [])])
    assert "a.conf" in opened
    assert "outside" not in opened
    assert code == (2 if is_named or name == "topology.yaml" else 0)
    assert (name in capsys.readouterr().err) == (code == 2)
