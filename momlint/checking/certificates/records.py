"""Adds the certificate records of bridged topologies, which depend on a whole input and not on one analysis."""

from __future__ import annotations

from momlint.base.errors import TooLarge
from momlint.checking.certificates.bridged import write_record
from momlint.checking.options import Options
from momlint.checking.results import FileResult, refutes
from momlint.checking.verdict import decide, why_uncertifiable
from momlint.findings.verdict import Property
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import requirements_of
from momlint.model.opened import Opened
from momlint.model.units import first_file
from momlint.prove.bridged.deliveries.paths import delivering_paths
from momlint.prove.certificates.bridged.loops import Unproved
from momlint.rules.bridged.analyser import BRIDGED
from momlint.rules.interface import FleetServices

#: A record covers at most this many required routes.
MAX_ROUTES = 200_000


def certify_bridges(result: FileResult, opened: Opened, options: Options, services: FleetServices) -> FileResult:
    """Add a record, or the reason why there is none, for each bridged topology of an input.

    A record omits the requirements that fail or are in doubt. If they all are, there is no record.
    """
    workspace, folder = options.workspace(), options.certificate_folder
    assert folder is not None
    file = first_file(opened.deployment or opened.source.file)
    bridged = [loaded for loaded in opened.topologies if BRIDGED.claims(loaded)]
    if opened.deployment is not None and (result.certificates or not bridged):
        result.uncertified.append(f"{file}: only bridged deployments can be certified; run `momlint import` first")
    requirements = decide(result.proof, result.summary, result.findings).requirements
    broken = {entry.topic: reason for entry in requirements if (reason := why_uncertifiable([entry]))}

    def paths_that_hold(net: BridgedNetwork) -> dict[str, list[list[int]]]:
        return {topic: paths for topic, paths in find_paths(net).items() if topic not in broken}

    try:
        if bridged and refutes(result.findings, Property.LOOP_FREEDOM):
            raise Unproved("messages loop")
        if bridged and broken and all(entry.topic in broken for entry in requirements):
            raise Unproved(next(iter(broken.values())))
        result.certificates += [write_record(opened, loaded, workspace, folder, paths_that_hold) for loaded in bridged]
    except Unproved as error:
        result.uncertified.append(f"{file}: this topology cannot be certified: {error}")
    return result


def find_paths(net: BridgedNetwork) -> dict[str, list[list[int]]]:
    """Return the paths of each requirement that a record can cover. Raises `Unproved`."""
    # A requirement inside one cluster needs no path, but it may need stores.
    local = (requirement for requirement in requirements_of(net) if not requirement.stated_routes)
    try:
        return delivering_paths(net, MAX_ROUTES) | {requirement.topic.name: [] for requirement in local}
    except TooLarge as error:
        raise Unproved("its requirements have too many paths") from error
