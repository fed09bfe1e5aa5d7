"""Checks files, and collects the report and the topology diagrams for a page.

A topology file with large tables gives its diagram only a sample. The verdict and the findings cover all its topics.

A page has these limits:

- Topologies: 30.
- Pairs of brokers: 4,000, and 200 routes of one requirement.
- Tolerated failures of a bridged topology: 5 to 100, starting with those that findings name.
- Paths in a bridged topology: Those of 10 to 1,500 requirements, depending on the scenarios and links.
- **Follow topic** in a bridged topology: About 3,000 brokers.
- Tolerated failures of a routed topology: Six, if it has too many to trace.
- Routes of a routed topology: Those of about 200 brokers, if brokers times subscribing brokers exceed 5,000,000.
- Rows of the table of a routed topology: 5,000.
- Scenarios whose affected brokers are all marked: 200, or four if a routed topology has only a sample or no topics.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import count
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.access import reason
from momlint.base.errors import InputTooLarge
from momlint.base.read_cache import caching
from momlint.base.table_limit import unless_large
from momlint.checking import FileResult, Options, Unit, analyse_and_adjust, merge, reading
from momlint.checking.units import units_of
from momlint.findings.masking.reports import as_printed
from momlint.findings.verdict import State
from momlint.model.opened import without_included
from momlint.model.units import first_file
from momlint.report.causes import by_cause
from momlint.rules.analysers import analysers_of, complete
from momlint.source.garbage_collector import collector_paused
from momlint.tools.view.clients import add_clients
from momlint.tools.view.counterexamples import Index, case_of, first_error, mark_faults, mark_routes
from momlint.tools.view.designs.selection import choose_design
from momlint.tools.view.detail_levels import arrange
from momlint.tools.view.diagram import DrawOptions, Picture, SourceLocations
from momlint.tools.view.merging import merged
from momlint.tools.view.overview import add_broker_sets
from momlint.tools.view.parts import add_parts
from momlint.tools.view.requirements import add_service_levels, add_worst_cases, records_of

if TYPE_CHECKING:
    from momlint.findings import Finding, Report
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology


#: The maximum number of topologies on one page.
MAX_TOPOLOGIES = 30
#: This many errors and warnings of an overview get a layout of their own. The page's script arranges the others.
_MAX_CASES = 12
#: The time limit of each search, unless the options set one.
_SECONDS = 60.0


class SimulatedFailure(NamedTuple):
    """A simulated failure: the index of a topology and the names of its failed links and brokers."""

    topology: int
    links: tuple[str, ...]
    brokers: tuple[str, ...]


class PageOptions(NamedTuple):
    """The drawing options for all topologies of a page.

    `supposed` is a failure to simulate. `most` limits the number of traced paths, as in `DrawOptions`. `part`
    may name one part of a network, which then gets a diagram of its own. The diagram `is_overview` if it shows a path
    only for a fault. `failed` returns the elements of a topology whose failure its diagram opens with.
    """

    supposed: SimulatedFailure | None = None
    most: int | None = None
    part: str | None = None
    is_overview: bool = False
    failed: Callable[[Opened, LoadedTopology], Sequence[str]] | None = None
    #: Whether each diagram shows only that failure, or else its first error.
    is_one_case: bool = False

    def sight(self, number: int, loaded: LoadedTopology, opened: Opened | None) -> DrawOptions:
        """Return the drawing options for a topology in the diagram with index `number`."""
        supposed = self.supposed if self.supposed is not None and self.supposed.topology == number else None
        failed = self.failed(opened, loaded) if self.failed and opened else ()
        return DrawOptions(_failure(loaded, supposed), self.most, failed=failed, is_one_case=self.is_one_case)


class PageContent(NamedTuple):
    """The content of a page.

    `findings` holds the diagram index, or None, for each finding of the report. `networks` holds the topologies of each
    diagram.
    """

    report: Report
    pictures: list[Picture]
    findings: list[int | None]
    places: SourceLocations
    networks: list[list[LoadedTopology]]
    #: The findings that the report has merged into one of another diagram, each with the index of its own.
    repeats: Sequence[tuple[int, Finding]] = ()
    #: For each diagram, the name of its deployment in the verdict, or an empty string.
    deployment_names: Sequence[str] = ()
    #: For each diagram, all the findings of its input, including those that the report hides.
    unfiltered: Sequence[Sequence[Finding]] = ()

    @property
    def topologies(self) -> list[LoadedTopology]:
        """Return the first topology of each diagram. A diagram of a topology file has no other."""
        return [parts[0] for parts in self.networks]


@collector_paused()
def gather(
    files: Sequence[str],
    options: Options,
    given: Mapping[str, bytes] | None = None,
    pairs: Collection[tuple[str, str]] = (),
    looking: PageOptions = PageOptions(),  # noqa: B008 - it is a tuple
    progress: Callable[[str], None] = lambda _: None,
) -> PageContent:
    """Check `files` and draw their topologies.

    `given` overrides file contents on disk. `pairs` names broker pairs whose paths are always included.
    """
    contents = dict(given or {})
    opened: list[Opened] = []
    results: list[FileResult] = []
    checked: list[tuple[Opened, FileResult]] = []
    searching = replace(options, finds_root_causes=True)
    with caching():  # Grouping and opening need the same brokers.
        for unit in units_of(files, options.workspace(contents)):
            progress(f"reading {first_file(unit)}")
            # The check by class reads its tables from the disk.
            large = options.rows_for_classes if isinstance(unit, str) and not contents else None
            if attempted := unless_large(partial(open_unit, unit, options, contents), large):
                opened_unit, failures = attempted
                if opened_unit is None:
                    results.append(FileResult(failure="\n".join(failures)))
                    continue
                progress(f"checking {opened_unit.deployment.name if opened_unit.deployment else first_file(unit)}")
                result = analyse_and_adjust(opened_unit, searching)
            else:
                progress(f"checking {first_file(unit)}")
                opened_unit, result = open_sample(first_file(unit), searching, pairs)
            opened.append(opened_unit)
            results.append(result)
            checked.append((opened_unit, result))
    report = merge(results, options)

    # Find the networks, and the one that each finding belongs to.
    networks = [parts for opened_unit in without_included(opened) for parts in _networks(opened_unit, looking.part)]
    deployed = _deployment_owners(checked, networks)
    of_files = _file_owners(checked, networks)
    owners = [deployed.get(_identity(finding), _owner(finding, networks, of_files)) for finding in report.findings]
    findings = [owner if owner is not None and owner < MAX_TOPOLOGIES else None for owner in owners]
    repeats = [
        (own, repeat)
        for finding, owner in zip(report.findings, owners, strict=True)
        for repeat in finding.repeats
        if (own := deployed.get(_identity(repeat))) is not None and own != owner
    ]
    drawn = networks[:MAX_TOPOLOGIES]
    result_of = {id(loaded): result for unit, result in checked for loaded in unit.topologies}
    content = PageContent(
        report=report,
        pictures=[],
        findings=findings,
        places=SourceLocations(opened),
        networks=drawn,
        repeats=repeats,
        deployment_names=_deployment_names(checked, drawn, report),
        unfiltered=[result_of[id(parts[0])].findings for parts in drawn],
    )
    for number in range(len(content.networks)):
        progress(f"drawing topology {number + 1} of {len(content.networks)}")
        content.pictures.append(_diagram(content, number, options, looking, wanted=pairs))
        content.pictures[-1].notes += sample_notes(drawn[number][0], result_of[id(drawn[number][0])])
    if len(networks) > MAX_TOPOLOGIES:
        content.pictures[0].notes.append(
            f"Showing {MAX_TOPOLOGIES} of {len(networks):,} topologies. Pass fewer files to see the others."
        )
    return content


def redraw(gathered: PageContent, number: int, options: Options, looking: PageOptions) -> None:
    """Redraw an unchanged topology with new drawing options."""
    gathered.pictures[number] = _diagram(gathered, number, options, looking, before=gathered.pictures[number])


def _networks(opened: Opened, part: str | None) -> Iterator[list[LoadedTopology]]:
    """Yield the topologies of each diagram. A network is split if `part` names only one of its parts."""
    topologies = [loaded.topology for loaded in opened.topologies if loaded.topology is not None]
    is_split = any(topology.name == part and opened.network_name(topology) != part for topology in topologies)
    for loaded in opened.topologies:
        parts = [loaded] if is_split else opened.network_of(loaded)
        if loaded.topology is not None and parts[0] is loaded:
            yield parts


def open_unit(unit: Unit, options: Options, given: Mapping[str, bytes]) -> tuple[Opened | None, list[str]]:
    """Open a deployment or topology with `given` overriding the files on disk.

    Return the unit, or None, and any read errors.
    """
    try:
        return reading.open_unit(unit, options.workspace(given), complete), []
    except OSError as error:
        return None, [f"{first_file(unit)}: {reason(error)}"]


def _identity(finding: Finding) -> Hashable:
    return finding.code, finding.file, finding.span, finding.reason


def _deployment_owners(
    checked: Sequence[tuple[Opened, FileResult]], networks: Sequence[Sequence[LoadedTopology]]
) -> dict[Hashable, int]:
    """Map the `_identity` of each finding in a deployment to the index of its diagram.

    The location is not enough, because several deployments can share a file. Routers and managed services have diagrams
    of their own, so the brokers that the finding names decide within a deployment.
    """
    numbers = {id(loaded): number for number, parts in enumerate(networks) for loaded in parts}
    owners: dict[Hashable, int] = {}
    for unit, result in checked:
        if unit.deployment is None:
            continue
        brokers: dict[int, set[str]] = defaultdict(set)
        for loaded in unit.topologies:
            if loaded.topology:
                brokers[numbers[id(loaded)]].update(broker.id for broker in loaded.topology.brokers)
        for finding in result.findings:
            witness = finding.witness
            named = {finding.data.get("broker"), *((witness.destination, *witness.walk) if witness else ())}
            named.add(finding.data.get("cluster"))
            fitting = [number for number, names in brokers.items() if len(brokers) == 1 or names & named]
            if len(fitting) == 1 and not finding.is_hidden:
                owners.setdefault(_identity(finding), fitting[0])
    return owners


def _deployment_names(
    checked: Sequence[tuple[Opened, FileResult]], networks: Sequence[Sequence[LoadedTopology]], report: Report
) -> list[str]:
    """Return the name that the verdict gives to the deployment of each network, or an empty string."""
    in_verdict = {deployment.name for deployment in report.verdict.deployments}
    names = {}
    for unit, result in checked:
        for loaded in unit.topologies:
            names[id(loaded)] = next((label for label in result.labels if label in in_verdict), "")
    return [names[id(parts[0])] for parts in networks]


def _file_owners(
    checked: Sequence[tuple[Opened, FileResult]], networks: Sequence[Sequence[LoadedTopology]]
) -> dict[Hashable, int]:
    """Map the `_identity` of each finding of a topology file to the first diagram of that file."""
    numbers = {id(loaded): number for number, parts in enumerate(networks) for loaded in parts}
    owners: dict[Hashable, int] = {}
    for unit, result in checked:
        drawn = [numbers[id(loaded)] for loaded in unit.topologies if id(loaded) in numbers]
        if drawn and unit.deployment is None:
            owners = dict.fromkeys(map(_identity, result.findings), drawn[0]) | owners
    return owners


def _owner(
    finding: Finding, networks: Sequence[Sequence[LoadedTopology]], of_files: Mapping[Hashable, int]
) -> int | None:
    """Return the index of a finding's diagram: the last one that starts before the finding in its file.

    A finding in another file, such as a row of a CSV file, takes its diagram from `of_files`.
    """
    owner = None
    for number, parts in enumerate(networks):
        documents = (entry for loaded in parts for entry in loaded.documents)
        starts = [document.span.start for source, document in documents if source.file == finding.file]
        if starts and (owner is None or min(starts) <= finding.span.start):
            owner = number
    return of_files.get(_identity(finding)) if owner is None else owner


def _diagram(
    content: PageContent,
    number: int,
    options: Options,
    looking: PageOptions,
    *,
    wanted: Collection[tuple[str, str]] = (),
    before: Picture | None = None,
) -> Picture:
    """Build the diagram of a network, mark its faults and lay it out."""
    parts, report = content.networks[number], content.report
    findings = [finding for finding, owner in zip(report.findings, content.findings, strict=True) if owner == number]
    findings += (as_printed(repeat, report.sources) for owner, repeat in content.repeats if owner == number)
    has_paths = not looking.is_overview or _may_have_faults(content, number)
    opened = content.places.unit_of(parts[0])
    pictures = [
        _picture(
            loaded,
            findings=findings,
            report=report,
            seconds=options.timeout or _SECONDS,
            wanted=wanted,
            sight=looking.sight(number, loaded, opened)._replace(before=before, has_paths=has_paths),
            places=content.places,
        )
        for loaded in parts
    ]
    picture = pictures[0]
    topologies = [loaded.topology for loaded in parts if loaded.topology is not None]
    if opened is not None and len(parts) > 1:
        groups = {group.name for topology in topologies for group in topology.groups}
        picture = merged(opened.network_name(topologies[0]), pictures, groups)
    if picture.asked is not None:
        picture.asked = _tolerated_twin(picture, picture.asked)
    add_worst_cases(picture, findings, report, content.unfiltered[number])
    add_service_levels(picture, topologies)
    _add_contents(picture, opened, parts, findings)
    causes = sorted(by_cause(findings), key=lambda finding: finding.severity.rank)
    picture.first_error = first_error(findings)
    # The studio draws again after each edit, so it lays out only the first case.
    drawn = [finding for finding in causes if finding.severity != "note"][: 1 if looking.most else _MAX_CASES]
    index = Index(picture) if drawn else None
    arrange(picture, [case_of(finding, index).focus for finding in drawn] if index else [])
    return picture


def _add_contents(
    picture: Picture, opened: Opened | None, parts: Sequence[LoadedTopology], findings: Sequence[Finding]
) -> None:
    """Add the clients, the stacks, the faults and what is inside the brokers, and choose the kind of layout."""
    mark_faults(picture, findings)
    is_written = len(parts) == 1 and (opened is None or opened.deployment is None or parts[0].design is not None)
    indices = count()
    numbered = []
    for loaded in parts:
        assert loaded.topology is not None
        numbered.append((loaded, {broker.id: next(indices) for broker in loaded.topology.brokers}))
    if picture.brokers and opened is not None:
        add_clients(picture, opened, numbered, findings)
        for loaded, own_brokers in numbered:
            add_parts(picture, opened, loaded, own_brokers, findings)
    add_broker_sets(picture, parts[0] if is_written else None)
    if is_written and picture.kind == "relayed" and not (picture.clients or picture.parts or parts[0].content):
        choose_design(picture, parts[0])
    if picture.is_design:
        mark_routes(picture)


def _tolerated_twin(picture: Picture, state: int) -> int:
    """Return the tolerated scenario with the failures of a simulated one, which the verdict covers, or else that."""
    asked = picture.states[state]
    for number, other in enumerate(picture.states):
        is_same = (other.links, other.brokers, other.members) == (asked.links, asked.brokers, asked.members)
        if is_same and other.kind == "promised":
            return number
    return state


def _may_have_faults(content: PageContent, number: int) -> bool:
    """Return whether a route of a diagram may be violated, even if the report hides the finding."""
    findings = (*content.unfiltered[number], *content.report.findings)
    is_proved = all(record.state is State.HOLDS for record in content.report.verdict.requirements)
    return not is_proved or any(finding.severity != "note" for finding in findings)


def _picture(
    loaded: LoadedTopology,
    findings: Sequence[Finding],
    report: Report,
    seconds: float,
    wanted: Collection[tuple[str, str]],
    sight: DrawOptions,
    places: SourceLocations,
) -> Picture:
    """Draw the brokers, links and routes of one topology."""
    topology, picture = loaded.topology, None
    assert topology is not None
    names = [analyser.name for analyser in analysers_of(loaded)]
    records = records_of(loaded, report.verdict.requirements, places)
    if loaded.content is not None:
        from momlint.tools.view import content

        picture = content.draw(loaded, records, seconds, places)
    elif "relayed" in names:
        from momlint.tools.view import bridged

        picture = bridged.draw(loaded, findings, records, seconds, places, sight)
    elif "routed" in names:
        from momlint.tools.view import routed

        witnesses = [finding.witness for finding in findings if finding.witness is not None]
        pairs = {
            (witness.source or witness.walk[0], witness.destination)
            for witness in witnesses
            if witness.destination is not None and (witness.source is not None or witness.walk)
        }
        try:
            picture = routed.draw(
                loaded, {*pairs, *wanted}, places, sight, findings=findings, records=records, seconds=seconds
            )
        except InputTooLarge as error:
            picture = routed.without_paths(loaded, places, error.reason)
    elif "delivery" in names:
        from momlint.tools.view import sites

        picture = sites.draw(loaded, places)
    return picture or Picture(topology.name, loaded.source.file, "none")


def _failure(
    loaded: LoadedTopology, supposed: SimulatedFailure | None
) -> tuple[tuple[int, ...], tuple[int, ...]] | None:
    """Return the indices of the failed links and brokers of a topology, or None if it has none."""
    topology = loaded.topology
    if supposed is None or topology is None:
        return None
    links = {link.id: number for number, link in enumerate(topology.links)}
    brokers = {topology.names.shown(broker.id): number for number, broker in enumerate(topology.brokers)}
    failed_links = tuple(sorted(links[name] for name in supposed.links if name in links))
    failed_brokers = tuple(sorted(brokers[name] for name in supposed.brokers if name in brokers))
    return (failed_links, failed_brokers) if failed_links or failed_brokers else None


def open_sample(file: str, options: Options, pairs: Iterable[Sequence[str]]) -> tuple[Opened, FileResult]:
    """Check a file by class. Open its network with the failing topics, and with some between each pair of brokers."""
    from momlint.checking.checked_tables import check_tables
    from momlint.checking.large_tables.samples import drawn_sample

    result, opened, catalogue = check_tables(file, options)
    if catalogue is not None:
        opened = drawn_sample(catalogue, result, pairs).opened()
    return opened, result


def sample_notes(loaded: LoadedTopology, result: FileResult) -> list[str]:
    """Return a note if a topology is only a sample of the file that has the `result`."""
    if not result.rows_by_class or loaded.topology is None:
        return []
    shown = f"{len(loaded.topology.topics):,} of {result.summary.topics:,} requirements"
    return [f"Showing the filters and routes of {shown}: those of failing classes, and the first on each link."]
