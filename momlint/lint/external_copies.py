"""Reports duplicates at external MQTT brokers. The main check counts copies only at the checked brokers."""

from __future__ import annotations

from typing import TYPE_CHECKING

from momlint.analysers.interface import FleetServices
from momlint.lint.checks import run_checks
from momlint.lint.options import Options
from momlint.lint.results import FileResult
from momlint.report.baseline import NEVER

if TYPE_CHECKING:
    from momlint.inputs.opened import Opened
    from momlint.products.wiring import Wiring


def add_external_copies(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> None:
    """Check a deployment again with subscribers at its external brokers, if one of them may receive duplicates."""
    if opened.assuming is None or result.proof.gaps or result.proof.codes & {"MOM801", "MOM807"}:
        return
    names = {name for part in opened.joined.values() for name in _with_several_paths(part.wiring)}
    if not names:
        return
    again = run_checks(opened.assuming("external-subscribers"), options, services)
    copies = [one for one in again.findings if one.code == "MOM804" and one.data.get("broker") in names]
    result.findings += copies
    result.proof.codes |= {one.code for one in copies}
    if not result.summary.undecided:
        result.findings += [one for one in again.findings if one.code in NEVER]
        result.summary.undecided = again.summary.undecided


def _with_several_paths(wiring: Wiring) -> set[str]:
    """Return the external brokers that two MQTT bridges feed, from one broker or from brokers with other peers."""
    if any(native.unknown_topics for native in wiring.files.values()):
        return set()  # A duplicate could depend on the sample values.
    external = {one.name for group in wiring.implied.values() for one in group if one.external}
    wires = [(native, wire) for native in wiring.files.values() for wire in wiring.wires[native.id]]
    linked = {end for _, wire in wires if external.isdisjoint((wire.tail, wire.head)) for end in (wire.tail, wire.head)}
    bridges: dict[tuple[str, str | None], set[tuple[str, str | None]]] = {}
    for native, wire in wires:
        if wire.head in external and native.family.name == "mqtt":
            origin = None if wire.tail in linked else wire.tail
            bridges.setdefault((wire.head, origin), set()).add((wire.tail, wire.link.connection))
    return {name for (name, _), found in bridges.items() if len(found) > 1}
