"""Writes certificates of bridged topologies, and edits their records."""

import json
from pathlib import Path

from momlint.prove.certificates.routed import form
from tests.support.repositories import run


def certify(*arguments, file="proof.cert"):
    return run("check", "--engine", "graph", "--certificate", file, *arguments)[0]


def edit_record(**changes):
    (record,) = form.read(Path("proof.cert").read_bytes())
    Path("proof.cert").write_text(form.write([json.dumps(record | changes)]))
