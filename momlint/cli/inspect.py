"""Implements ``momlint inspect``: shows the deployments that momlint finds, without checking them."""

from __future__ import annotations

import json
from collections.abc import Iterator

from momlint.base.columns import aligned
from momlint.base.escaping import json_printable, printable
from momlint.base.phrasing import counted
from momlint.cli import exits
from momlint.cli.console import complain, read_stdin, write
from momlint.cli.outputs import note_printer
from momlint.inputs.overview import InputInfo, Overview, overviews
from momlint.report.masking import mask, mask_data
from momlint.run import config
from momlint.run.arguments import Arguments
from momlint.run.checking import Run
from momlint.run.opening import open_units

VERSION = 1


def inspect(arguments: Arguments) -> int:
    """Print the brokers, links and inputs of each deployment, and return the exit code."""
    form = config.choice("--format", arguments.format or "text", ("text", "json"))
    run = Run(arguments, note_printer(arguments))
    opened = open_units(run, lambda: read_stdin(run.options.max_bytes))
    deployments = [overview for one in opened for overview in overviews(one)]
    for failure in run.failures:
        complain(f"momlint: error: {failure}")
        file, _, why = failure.partition(": ")
        if file in run.files:
            deployments.append(Overview(file, "files", (), (), [InputInfo(file, "failed", why)]))
    if form == "json":
        data = mask_data({"version": VERSION, "deployments": [_as_json(one) for one in deployments]})
        write(json_printable(json.dumps(data, ensure_ascii=False, indent=2) + "\n"))
    else:
        write("\n".join("".join(printable(mask(line)) + "\n" for line in _as_text(one)) for one in deployments))
    return exits.FAULT if run.failures else exits.OK


def _as_json(one: Overview) -> dict[str, object]:
    return {
        "name": one.name,
        "grouped_by": one.grouped_by,
        "complete": one.complete,
        "brokers": [broker._asdict() for broker in one.brokers],
        "links": [{"from": link.source, "to": link.target, "file": link.file, "line": link.line} for link in one.links],
        "inputs": [{key: value for key, value in input_._asdict().items() if value} for input_ in one.inputs],
    }


def _as_text(one: Overview) -> Iterator[str]:
    yield f"Deployment {one.name} ({one.grouped_by}): {'complete' if one.complete else 'incomplete'}"
    tables = {
        "broker": [(b.name, "external" if b.external else b.kind or "", ", ".join(b.files)) for b in one.brokers],
        "link": [(f"{link.source} → {link.target}", f"{link.file}:{link.line}", "") for link in one.links],
        "input": [(input_.file, str(input_.status), input_.reason) for input_ in one.inputs],
    }
    for noun, rows in tables.items():
        yield f"  {counted(len(rows), noun)}"
        yield from (f"    {line}" for line in aligned(rows))
