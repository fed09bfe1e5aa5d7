"""Tests that moved modules import under their old names.

Each import runs in a new interpreter, because an old name warns only once and then stays in `sys.modules`.
"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from momlint.compat.moved import current_name
from momlint.compat.old_modules import MOVED_MODULES
from tests.support.timing import HANG_SECONDS

#: The modules of the commits 491d104 and 0bdd97a0, and those of 2ddb50d7 that have kept their name or have an alias.
#: Since 2ddb50d7, the manual calls these modules internal, so one that moves needs no new alias.
OLD_MODULES = sorted(
    {name for file in Path(__file__).parent.glob("modules_*.txt") for name in file.read_text(encoding="utf-8").split()}
)
#: The old modules that no longer exist under any name.
REMOVED = frozenset(
    {
        "momlint.analysers.bridged.plain_results",
        "momlint.analysers.bridged.propagation.plain_results",
        "momlint.analysers.routed.budgets.failures",
        "momlint.analysers.routed.diagnosis.topic_cuts",
        "momlint.compat.tables",
        "momlint.compat.templates",
        "momlint.estate.compiling",
        "momlint.estate.language",
        "momlint.fixing.writers.settings",
        "momlint.fixing.writers.trees",
        "momlint.formats.kubernetes.rendering.stored_output",
        "momlint.inputs.formats.kubernetes.operators.mirror_drafts",
        "momlint.inputs.formats.kubernetes.operators.mirror_procedures",
        "momlint.inputs.formats.scripts.folders",
        "momlint.inputs.formats.scripts.shell.perl",
        "momlint.inputs.pipelines",
        "momlint.report.masking.variables",
        "momlint.inputs.pipelines.copies",
        "momlint.inputs.pipelines.groups",
        "momlint.inputs.pipelines.reader",
        "momlint.inputs.pipelines.selection",
        "momlint.native.activemq.handshakes",
        "momlint.native.documents",
        "momlint.native.example_values",
        "momlint.native.families",
        "momlint.native.form",
        "momlint.native.joining",
        "momlint.native.mqtt.handshakes",
        "momlint.native.nats.handshakes",
        "momlint.native.nats.passwords",
        "momlint.native.network",
        "momlint.native.peer_checks",
        "momlint.native.rabbitmq.handshakes",
        "momlint.native.rabbitmq.plugins",
        "momlint.native.traits",
        "momlint.native.wiring",
        "momlint.inputs.formats.kubernetes.registry",
        "momlint.checks.find_missing_rights",
        "momlint.products.activemq.handshakes",
        "momlint.products.kafka.mirrors.mirror_connections",
        "momlint.products.mqtt.handshakes",
        "momlint.products.nats.handshakes",
        "momlint.products.nats.passwords",
        "momlint.products.rabbitmq.handshakes",
        "momlint.products.rabbitmq.plugins",
        "momlint.topology.compiling",
        "momlint.topology.language",
    }
)
#: Modules that need an optional dependency may fail to import it.
OPTIONAL = (
    "lsprotocol",
    "matplotlib",
    "pandas",
    "py4j",
    "pyarrow",
    "pygls",
    "pyspark",
    "simpy",
    "starlette",
    "uvicorn",
)


def run(code: str, warnings: str = "ignore") -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-W", f"{warnings}::DeprecationWarning", "-c", code]
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=HANG_SECONDS)
    assert done.returncode == 0, done.stderr
    return done


@pytest.mark.slow
def test_every_old_module_imports_or_is_listed_as_removed() -> None:
    code = f"""
from importlib import import_module
from momlint.compat.moved import current_name
for name in {OLD_MODULES!r}:
    try:
        module = import_module(name)
    except ModuleNotFoundError as error:
        if error.name.partition(".")[0] not in {OPTIONAL!r}:
            print(name)
    else:
        assert module is import_module(current_name(name) or name), name
        assert module.__name__ == module.__spec__.name == (current_name(name) or name), name
"""
    assert set(run(code).stdout.split()) == REMOVED


def test_the_table_lists_only_old_modules() -> None:
    assert set(MOVED_MODULES) <= set(OLD_MODULES)


@pytest.mark.slow
def test_every_renamed_definition_resolves() -> None:
    run(f"""
from importlib import import_module
from momlint.compat.old_definitions import RENAMED_IN
for name, new_names in RENAMED_IN.items():
    try:
        module = import_module(name)
    except ModuleNotFoundError as error:
        assert error.name.partition(".")[0] in {OPTIONAL!r}
        continue
    for old, new in new_names.items():
        assert getattr(module, old) is getattr(module, new), (name, old)
""")


@pytest.mark.slow
def test_a_renamed_definition_warns_at_the_importing_line() -> None:
    warning = run("\nfrom momlint.report import Rendered", "default").stderr.splitlines()[0]
    assert (
        warning == "<string>:2: DeprecationWarning: momlint.report.Rendered has moved to momlint.report.RenderedReport"
    )


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("import momlint.estate.load; old = momlint.estate.load", "import momlint.model.topology.load as new"),
        (
            "from momlint.estate.load import LoadedEstate as old",
            "from momlint.model.topology import LoadedTopology as new",
        ),
        ("from momlint.estate import Estate as old", "from momlint.model.topology import Topology as new"),
        ("from momlint.cli import plan as old", "from momlint.cli.recovery import plan as new"),
        ("from momlint.relayed import graph as old", "from momlint.analysers.bridged.search import graph as new"),
        ("from momlint import errors as old", "from momlint.base import errors as new"),
        ("from momlint.secrets import mask as old", "from momlint.findings.masking import mask as new"),
        ("from momlint.inputs import formats as old", "from momlint.readers import formats as new"),
        ("from momlint.flow import review as old", "from momlint.tools.diff import review as new"),
        ("from momlint.run import effects as old", "from momlint.deployments.changes.effects import check as new"),
        ("from momlint.estate import slots as old", "from momlint.model.topology.validation import slots as new"),
        ("from momlint.routed import discipline as old", "from momlint.analysers.routed import analyser as new"),
    ],
)
@pytest.mark.slow
def test_an_old_name_gives_the_same_object(old: str, new: str) -> None:
    run(f"{old}\n{new}\nassert old is new")


def test_the_warning_names_the_new_module_and_the_importing_line() -> None:
    warning = run("\nimport momlint.words", "default").stderr.splitlines()[0]
    assert warning == "<string>:2: DeprecationWarning: momlint.words has moved to momlint.base.phrasing"


@pytest.mark.slow
def test_current_names_do_not_warn() -> None:
    run(
        "import momlint.lint, momlint.model.topology.load; from momlint import *; from momlint.report import render",
        "error",
    )


@pytest.mark.slow
def test_unknown_names_in_a_moved_package_are_errors() -> None:
    run("""
import importlib.util, momlint.estate
assert importlib.util.find_spec("momlint.estate.missing") is None
assert not hasattr(momlint.estate, "missing")
""")


def test_the_most_specific_entry_wins(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setitem(MOVED_MODULES, "momlint.native.example", "momlint.other.example")
    assert current_name("momlint.native.example.part") == "momlint.other.example.part"
    assert current_name("momlint.native.examples") == "momlint.readers.products.examples"
    assert current_name("momlint.findings") is None
