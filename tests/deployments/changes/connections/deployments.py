"""Writes small deployments, and applies an edit to them."""

import yaml

from tests.deployments.changes.effects.histories import commit, edit
from tests.support.repositories import check

DOCKERFILE = "FROM node:22-slim\nCOPY . .\n"


def compose(**services):
    return yaml.safe_dump({"services": services}, sort_keys=False)


def workload(name, image, variables=None, ports=()):
    container = {"name": "main", "image": image}
    if ports:
        container["ports"] = [{"name": f"p{port}", "containerPort": port} for port in ports]
    if variables:
        container["env"] = [{"name": key, "value": str(value)} for key, value in variables.items()]
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [container]}}
    spec = {"replicas": 1, "selector": {"matchLabels": {"app": name}}, "template": template}
    return _document("apps/v1", "Deployment", name, spec)


def service(name, app, *ports):
    entries = [{"name": f"p{port}", "port": port, "targetPort": port} for port in ports]
    return _document("v1", "Service", name, {"selector": {"app": app}, "ports": entries})


def _document(version, kind, name, spec):
    body = {"apiVersion": version, "kind": kind, "metadata": {"name": name}, "spec": spec}
    return "---\n" + yaml.safe_dump(body, sort_keys=False)


def replaced(files, *replacements):
    """Return the files after some replacements. Each is a file, an old text and a new one."""
    files = dict(files)
    for file, old, new in replacements:
        assert old in files.get(file, ""), (file, old)
        files[file] = files.get(file, "").replace(old, new)
    return files


def report_of(before, after, **options):
    edit(before)
    commit()
    edit(after)
    return check(base="HEAD", **options)


def faults(report):
    """Return the warnings and errors about connections."""
    assert "MOM902" not in [finding.code for finding in report.findings]
    findings = (finding for finding in report.findings if finding.code in ("MOM808", "MOM835", "MOM854"))
    return [finding for finding in findings if finding.severity != "note"]


def outcome(files, *replacements, **options):
    """Return the severity and the file of each finding about a connection."""
    report = report_of(files, replaced(files, *replacements), **options)
    return " and ".join(f"{finding.severity} {finding.file}" for finding in faults(report))
