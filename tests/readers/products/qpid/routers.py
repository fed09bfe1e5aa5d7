"""Builds and checks the configuration of Qpid routers."""

from __future__ import annotations

import json
from pathlib import Path

from momlint.checking import Options
from momlint.findings import Report
from tests.support.checking import lint_files


def section(kind: str, **attributes: object) -> str:
    return kind + " {\n" + "".join(f"  {key}: {value}\n" for key, value in attributes.items()) + "}\n"


def router(name: str, mode: str = "interior", **listener: object) -> str:
    text = section("router", id=name, mode=mode) + section("listener", port="amqp")
    if mode == "interior":
        text += section("listener", port=55672, role="inter-router", **listener)
        text += section("listener", port=45672, role="edge")
    return text


def to(host: str, role: str = "inter-router", **more: object) -> str:
    return section("connector", **{"host": host, "port": 45672 if role == "edge" else 55672, "role": role, **more})


def manifest(names: object, rest: str) -> str:
    return f"momlint: 1\nbrokers: {json.dumps({name: {'config': f'{name}.conf'} for name in names})}\n{rest}\n"


def check(folder: Path, files: dict[str, str]) -> Report:
    for name, text in files.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text)
    report = lint_files([str(folder / name) for name in files], Options(engine="graph"))
    assert report.failures == []
    return report


def codes(report: Report) -> set[int]:
    return {int(finding.code[3:]) for finding in report.findings} - {501}
