"""Runs the command line on a repository in a temporary folder."""

import json
from pathlib import Path

import pytest

from momlint.cli import main


class Repository:
    def __init__(self, capsys):
        self._capsys = capsys

    def write(self, files):
        for name, content in files.items():
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            Path(name).write_bytes(content if isinstance(content, bytes) else content.encode())

    def run(self, *arguments):
        main(arguments)
        return "".join(self._capsys.readouterr())

    def faults(self, files, *arguments):
        """Write files, and return the severity and the file of each finding about a connection or a login."""
        self.write(files)
        report = json.loads(self.run("check", *(arguments or ["."]), "--format", "json"))
        return [
            (finding["severity"], finding["file"])
            for finding in report["findings"]
            if finding["code"] in ("MOM808", "MOM830")
        ]


@pytest.fixture
def repository(tmp_path, monkeypatch, capsys):
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    return Repository(capsys)
