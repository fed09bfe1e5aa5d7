"""Checks a generated topology."""

import json

import momlint


def checked(topology, engine):
    report = momlint.check_text(json.dumps(topology), engine=engine)
    assert not [finding.message for finding in report.findings if finding.code in ("MOM901", "MOM902")]
    return report


def failing(report):
    return {entry.topic for entry in report.verdict.requirements if entry.state == "fails"}
