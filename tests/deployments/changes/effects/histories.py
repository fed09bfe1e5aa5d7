"""Writes two revisions in the working folder, and compares them."""

import os
import subprocess
from pathlib import Path

from momlint.deployments.changes.effects.matching import compare
from momlint.deployments.changes.effects.terraform import read_objects
from momlint.readers.inputs.packagings import known_products
from momlint.source.workspace import Workspace
from tests.support.repositories import check, write


def edit(files):
    """Write files, and delete those whose text is None. A string stands for ``main.tf``."""
    for name, text in ({"main.tf": files} if isinstance(files, str) else files).items():
        if text is None:
            Path(name).unlink()
        else:
            write({name: text})


def files_in(folder):
    return {path.relative_to(folder): path.read_text() for path in folder.rglob("*") if path.is_file()}


def effects_in(report):
    """Return the code and severity of each finding about the running system."""
    return [f"{finding.code} {finding.severity}" for finding in report.findings if "effect" in finding.data]


def commit():
    environment = {"PATH": os.environ["PATH"], "GIT_CONFIG_GLOBAL": os.devnull, "GIT_CONFIG_NOSYSTEM": "1"}
    git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.invalid"]
    for arguments in (["init"], ["add", "--all"], ["commit", "--message", "Base"]):
        subprocess.run([*git, *arguments], env=environment, check=True, capture_output=True)


def check_change(before, edits):
    """Return the report of ``check --base``."""
    edit(before)
    commit()
    edit(edits)
    return check(base="HEAD")


def terraform_changes(before, edits):
    """Return the changes to the Terraform stores, without Git and without the other checks."""

    def read(files, folders):
        edit(files)
        names = sorted(path.as_posix() for path in Path().rglob("*") if path.suffix in (".tf", ".tfvars"))
        return read_objects(names, Workspace(root=".").access("main.tf"), {}, known_products(), folders)

    old = read(before, ())
    return [change for change in compare(old, read(edits, old.root_modules)) if change.effect != "harmless"]


def topic(label="a", name='"orders"', partitions=6, more=""):
    return (
        f'resource "kafka_topic" "{label}" {{\n  name = {name}\n  partitions = {partitions}\n'
        f"  replication_factor = 3\n  {more}\n}}\n"
    )


def call(label, more="", source="./child"):
    return f'module "{label}" {{\n  source = "{source}"\n  {more}\n}}\n'


def moved(source, target):
    return f"moved {{\n  from = {source}\n  to = {target}\n}}\n"


def removed(source, destroy="false"):
    return f"removed {{\n  from = {source}\n  lifecycle {{ destroy = {destroy} }}\n}}\n"
