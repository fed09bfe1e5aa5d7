"""Makes a mistake in a topology file, and reads the cause from its report."""

import re
from pathlib import Path

import momlint
from momlint.report import render
from momlint.source.patching import Patches
from tests.support.repositories import write


def break_file(sound, right, wrong, file="topology.yaml"):
    """Write the files with one mistake, and return its line."""
    files = {"topology.yaml": sound} if isinstance(sound, str) else sound
    assert files[file].count(right) == 1
    write({**files, file: files[file].replace(right, wrong)})
    return files[file].partition(right)[0].count("\n") + 1


def blocks(report):
    """Return the location of each error and warning in the text."""
    return re.findall(r"^(?:error|warning)\[.*\n *--> (.+?:\d+):", render("text", report).text, re.MULTILINE)


def annotations(report):
    commands = re.findall(r"^::(?:error|warning) file=(.*?),line=(\d+)", render("github", report).text, re.MULTILINE)
    return [f"{file}:{line}" for file, line in commands]


def only_cause(report):
    (cause,) = {finding.root_cause for finding in report.findings if finding.severity != "note"}
    return cause


def follow(cause):
    """Make the advised edit, and return the new report."""
    file = Path(cause.edits[0].file)
    patches = Patches(file.read_bytes())
    for edit in cause.edits:
        patches.replace(edit.span, edit.text)
    file.write_bytes(patches.made())
    return momlint.check("topology.yaml")
