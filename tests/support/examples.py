"""Runs the example in a module's docstring: an indented topology, followed by calls in the form of a doctest."""

from __future__ import annotations

import doctest
import json
import textwrap
from types import ModuleType
from typing import Any
from unittest import mock

import yaml

import momlint
from momlint.model.topology.load import LoadedTopology
from momlint.rules.interface import Request


def topology_in(module: ModuleType) -> dict[str, Any]:
    """Return the first indented paragraph of a docstring as a topology file."""
    paragraph = next(part for part in (module.__doc__ or "").split("\n\n") if part.startswith("    "))
    return {"momlint": 1, **yaml.safe_load(textwrap.dedent(paragraph))}


def context_arguments(topology: dict[str, Any], analyser: Any) -> tuple[LoadedTopology, Request]:
    """Check a topology, and return what the linter passed to the function ``analyse`` of a class or module."""
    with mock.patch.object(analyser, "analyse", autospec=True, side_effect=analyser.analyse) as analyse:
        report = momlint.check_text(json.dumps(topology), "topology.yaml")
    assert [finding.message for finding in report.findings if finding.code.startswith("MOM1")] == []
    loaded, request = analyse.call_args_list[0].args[-2:]
    return loaded, request


def run_example(module: ModuleType, **names: object) -> None:
    """Run the calls of a docstring, with the module's own names and some further ones."""
    example = doctest.DocTestParser().get_doctest(module.__doc__ or "", vars(module) | names, module.__name__, None, 0)
    output: list[str] = []
    failed, attempted = doctest.DocTestRunner(verbose=False).run(example, out=output.append)
    assert attempted, "the docstring has no call"
    assert not failed, "".join(output)
