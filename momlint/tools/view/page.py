"""Renders diagrams and findings as an HTML page, and chooses its title.

All data is embedded as JSON or escaped by the template. Styles and scripts are inline, and the content security policy
blocks everything else.
"""

from __future__ import annotations

import base64
import hashlib
import json
from collections import Counter, defaultdict
from collections.abc import Hashable, Sequence
from typing import TYPE_CHECKING, Any, TypeAlias

from momlint.base import resources
from momlint.base.escaping import json_printable, printable
from momlint.base.phrasing import counted, joined
from momlint.base.rendering import template
from momlint.findings import Span
from momlint.findings.masking import mask, mask_lines
from momlint.findings.masking.lengths import shortened_line, shortened_span
from momlint.findings.masking.understood import excerpt_lines, texts_of
from momlint.model.facts.forwarding import FORWARDING, LINK_KINDS
from momlint.readers.products.registry import PRODUCTS
from momlint.report.causes import by_cause, summary_by_cause
from momlint.report.obstacles import DEPLOYMENTS_SHOWN
from momlint.report.requirements import worst_first
from momlint.report.wording import shown_verdict
from momlint.tools.view.affected_brokers import described, harms_of
from momlint.tools.view.counterexamples import BROKEN, RISK, FindingCase, Index, case_of
from momlint.tools.view.designs.marks import marks_of
from momlint.tools.view.grouping import common_text
from momlint.tools.view.masking import masked
from momlint.version import __version__

if TYPE_CHECKING:
    from momlint.findings import Finding, Related, Report
    from momlint.tools.view.diagram import DrawnPath, DrawnScenario, Pair, PairDelivery, Picture, WorstCase
    from momlint.tools.view.gathering import PageContent
    from momlint.tools.view.sheets import Sheet


#: For each file and line number, the masked lines from which the page takes that line.
_Excerpts: TypeAlias = dict[str, dict[int, Sequence[str]]]

#: The maximum number of characters shown of a source line.
_LONGEST = 400
#: The maximum numbers of affected topics and trace lines per finding.
_MAX_NAMES, _MAX_TRACE = 50, 400
#: The parts of the page's script, in execution order.
_SCRIPTS = (
    "base",
    "selection",
    "diagram",
    "topics",
    "panels",
    "signs",
    "requirements",
    "cases",
    "matrix",
    "parts",
    "design",
    "overview",
    "anchoring",
    "clients",
    "controls",
)
_STUDIO_SCRIPTS = ("requests", "text", "forms", "entries", "controls")
_SHEETS = ("web/view.css", "web/view.design.css", "web/view.clients.css")

#: A title names the brokers if there are at most this many.
_FEW = 3


def page(gathered: PageContent, title: str) -> str:
    """Render a self-contained HTML page."""
    has_clients = any(picture.clients for picture in gathered.pictures)
    sheets = _SHEETS if has_clients else _SHEETS[:-1]
    styles = "".join(resources.read_text("templates", name) for name in sheets)
    script = _script("view", [name for name in _SCRIPTS if has_clients or name != "clients"])
    return template("web/view.html.j2").render(
        title=printable(title),
        version=__version__,
        styles=styles,
        script=script,
        style_hash=_hash(styles),
        script_hash=_hash(script),
        data=in_script(data_of(gathered, title)),
    )


def studio_page(data: dict[str, Any]) -> tuple[str, str]:
    """Return the studio page and its content security policy, which allows requests to the studio server."""
    styles = "\n".join(resources.read_text("templates", name) for name in (*_SHEETS, "web/studio.css"))
    script = _script("view", _SCRIPTS) + _script("studio", _STUDIO_SCRIPTS)
    text = template("web/studio.html.j2").render(
        title=printable(data["title"]),
        version=__version__,
        styles=styles,
        script=script,
        data=in_script(data),
        link_kinds=LINK_KINDS,
        products=sorted(FORWARDING),
    )
    policy = (
        f"default-src 'none'; style-src '{_hash(styles)}'; script-src '{_hash(script)}'; connect-src 'self'; "
        "img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    )
    return text, policy


def _script(prefix: str, names: Sequence[str]) -> str:
    """Join the parts of a script into one scope."""
    parts = "\n".join(resources.read_text("templates", f"web/{prefix}.{name}.js") for name in names)
    return f'"use strict";\n(() => {{\n{parts}}})();\n'


def in_script(value: object) -> str:
    """Serialise `value` as JSON that is safe inside an HTML script element."""
    text = json.dumps(value, separators=(",", ":"), ensure_ascii=True, allow_nan=False)
    return json_printable(text).replace("<", "\\u003c").replace(">", "\\u003e").replace("&", "\\u0026")


def data_of(gathered: PageContent, title: str) -> dict[str, Any]:
    """Build the data that the page's script displays."""
    pictures = [masked(picture) for picture in gathered.pictures]
    indices = [Index(picture) for picture in pictures]
    owners = dict(zip(gathered.report.findings, gathered.findings, strict=True))
    cases = []
    for finding in by_cause(gathered.report.findings):
        cases.append((finding, owners[finding if finding.root_cause is None else finding.repeats[0]]))
    topologies = [_topology(picture, name) for picture, name in zip(pictures, gathered.deployment_names, strict=True)]
    _add_coverage(topologies, gathered)
    spots, summary = gathered.places.spots, summary_by_cause(gathered.report)
    excerpts = _excerpts(gathered.report, spots)
    units = map(gathered.places.unit_of, gathered.topologies)
    return {
        "title": title,
        "version": __version__,
        "riskMeaning": RISK,
        "brokenMeaning": BROKEN,
        "summary": {key: getattr(summary, key) for key in ("errors", "warnings", "notes", "undecided")},
        "verdict": shown_verdict(gathered.report)._asdict(),
        "deployments": _deployments(gathered.report),
        "status": gathered.report.verdict.status.value,
        "hasEnvironments": all(unit is not None and unit.deployment is not None for unit in units),
        "failures": gathered.report.failures,
        "requirements": _requirements(gathered),
        "findings": [_finding(finding, owner, pictures, indices, excerpts) for finding, owner in cases],
        "places": spots,
        "lines": _lines(excerpts),
        "estates": topologies,
    }


def _deployments(report: Report) -> list[tuple[str, str]]:
    """Return the result and the name of each deployment, if the verdict has no line for some of them."""
    deployments = report.verdict.deployments
    if len(deployments) <= DEPLOYMENTS_SHOWN:
        return []
    return [(printable(mask(entry.result)), printable(mask(entry.name))) for entry in deployments]


def _requirements(gathered: PageContent) -> list[dict[str, Any]]:
    """List the requirements of the verdict, worst first, each with its findings and its routes in a diagram.

    Those of one written entry share a ``card``, and the ``pattern`` of their names.
    """
    drawn = {
        id(requirement.record): (number, requirement)
        for number, picture in enumerate(gathered.pictures)
        for requirement in picture.requirements
    }
    findings: dict[tuple[object, ...], int] = {}
    for number, shown_finding in enumerate(by_cause(gathered.report.findings)):
        for finding in (shown_finding, *shown_finding.repeats):
            findings.setdefault((finding.code, finding.file, finding.span.start.line), number)
    written_entries = {}
    for picture in gathered.pictures:
        for role in picture.roles:
            file, start = role.entry
            written_entries[file, start.line, role.key] = role.entry
    entries = []
    by_card: dict[Hashable, list[dict[str, Any]]] = defaultdict(list)
    for record in worst_first(gathered.report.verdict.requirements):
        entry: dict[str, Any] = {
            "topic": mask(record.topic),
            "file": record.file,
            "line": record.line,
            "state": record.state.value,
            "reason": mask(record.reason),
            "findings": [*dict.fromkeys(findings[place[:3]] for place in record.findings if place[:3] in findings)],
        }
        if id(record) in drawn:
            number, requirement = drawn[id(record)]
            entry |= {"estate": number, "routes": requirement.routes, "omitted": requirement.omitted}
            entry |= {"usual": requirement.usual, "others": requirement.others}
            entry["worst"] = requirement.worst and _set_fields(requirement.worst)
            if requirement.survives is not None:
                entry["survives"] = mask(requirement.survives)
            if requirement.worst and requirement.worst.finding is not None:
                # The page folds the findings of one cause, so their positions differ from those in the report.
                cited = gathered.report.findings[requirement.worst.finding]
                entry["worst"]["finding"] = findings[cited.code, cited.file, cited.span.start.line]
        entries.append(entry)
        written = written_entries.get((record.file, record.line, record.topic), id(record))
        by_card[entry.get("estate"), written].append(entry)
    for number, members in enumerate(by_card.values()):
        name = common_text([member["topic"] for member in members])
        for member in members:
            member.update({"card": number, "pattern": name} if members[1:] else {"card": number})
    return entries


def _topology(picture: Picture, deployment_name: str) -> dict[str, Any]:
    """Convert a diagram to the JSON data that the page's script reads."""
    label = picture.name
    if deployment_name and picture.name not in deployment_name:
        label += f" ({mask(deployment_name)})"
    return {
        "name": picture.name,
        "label": label,
        "file": picture.file,
        "kind": picture.kind,
        "noun": picture.noun._asdict(),
        **_sheet(picture),
        "expansions": [*map(_sheet, picture.expansions)],
        "brokerSets": [brokers._asdict() for brokers in picture.broker_sets],
        "caseSheets": [*map(_sheet, picture.case_sheets.values())],
        "firstExpansion": picture.first_expansion,
        "parts": [part._asdict() | {"zone": part.zone and part.zone.caption} for part in picture.parts],
        "partLinks": [link._asdict() for link in picture.part_links],
        "conditions": picture.conditions,
        "flows": picture.flows._asdict() if picture.flows else None,
        "hasLongerPaths": picture.has_longer_paths,
        "needed": picture.needed,
        "lacksPairs": picture.lacks_pairs,
        "notes": picture.notes,
        "brokers": [broker._asdict() for broker in picture.brokers],
        "links": [link._asdict() for link in picture.links],
        "topics": [topic._asdict() for topic in picture.topics],
        **_states(picture),
        "asked": picture.asked,
        # Lists are smaller than objects, and there are many paths.
        "ways": [list(path) for path in picture.ways],
        "pairs": [*map(_pair, picture.pairs)],
        "routes": [[*_pair(route), route.ends] for route in picture.routes],
        "covered": [number for number, pair in enumerate(picture.pairs) if pair.is_covered],
        **({"clients": [client._asdict() for client in picture.clients]} if picture.clients else {}),
    }


def _states(picture: Picture) -> dict[str, Any]:
    """Serialise the scenarios. Many share their `unbound` topics, so each has only an index into a list of those."""
    numbers: dict[frozenset[str | None], int] = {}
    entries = [_set_fields(state) for state in picture.states]
    for state, entry in zip(picture.states, entries, strict=True):
        if any(marks := marks_of(picture, state)):
            entry["marks"] = marks._asdict()
        if damage := entry.pop("damage", None):
            entry |= {"harms": harms_of(picture, damage), "damage": described(picture, damage)}
        if "unbound" in entry:
            entry["unbound"] = numbers.setdefault(entry["unbound"], len(numbers))
    unbound = [sorted(mask(key) for key in keys if key is not None) for keys in numbers]
    return {"states": entries, **({"unboundTopics": unbound} if unbound else {})}


def _pair(pair: Pair) -> list[object]:
    others = [[state, *_delivery(delivery)] for state, delivery in pair.others.items()]
    return [pair.tail, pair.head, pair.label, pair.topics, _delivery(pair.usual), others]


def _sheet(sheet: Sheet) -> dict[str, Any]:
    data = {
        "width": sheet.width,
        "height": sheet.height,
        "corner": sheet.corner,
        "isTopDown": sheet.is_top_down,
        "isDesign": sheet.is_design,
        "failovers": [arrow._asdict() for arrow in sheet.failovers],
        "missingLinks": [[link.tail, link.head, link.connector._asdict()] for link in sheet.missing_links],
        "boxes": [box._asdict() for box in sheet.boxes],
        "connectors": [connector._asdict() for connector in sheet.connectors],
        "expanded": sheet.expanded,
        "frames": sheet.frames,
        "partBoxes": [box._asdict() for box in sheet.part_boxes],
        "partConnectors": [connector._asdict() for connector in sheet.part_connectors],
        "zones": [zone._asdict() for zone in sheet.zones],
        "sites": [site._asdict() for site in sheet.sites],
        "headings": sheet.headings,
        "legend": sheet.legend,
        "openedSets": sheet.opened_sets,
    }
    if not sheet.client_boxes:
        return data
    connectors = [shape._asdict() | {"connector": shape.connector._asdict()} for shape in sheet.client_connectors]
    return data | {"clientBoxes": [box._asdict() for box in sheet.client_boxes], "clientConnectors": connectors}


def _set_fields(record: DrawnScenario | WorstCase) -> dict[str, Any]:
    """Serialise a record without its unset fields, to keep the page small."""
    defaults = record._field_defaults
    return {key: value for key, value in record._asdict().items() if key not in defaults or value != defaults[key]}


def _add_coverage(topologies: Sequence[dict[str, Any]], gathered: PageContent) -> None:
    """Add the results of `check --coverage` to the page data of each topology."""
    by_topology = {
        (section.data["file"], section.data["estate"]): section.data
        for section in gathered.report.sections
        if section.data is not None
    }
    for topology in topologies:
        coverage = by_topology.get((topology["file"], topology["name"]))
        if coverage is not None:
            topology["coverage"] = {
                "files": [
                    [
                        counts["file"],
                        *([counts[kind]["covered"], counts[kind]["all"]] for kind in ("rows", "links", "colours")),
                    ]
                    for counts in coverage["files"]
                ],
                "idle": [
                    [line["name"], gathered.places.at(line["file"], line["span"]["start"]["line"])]
                    for line in coverage["uncovered"]
                ],
            }


def _delivery(delivery: PairDelivery) -> list[object]:
    return [delivery.status, list(delivery.ways), *([list(delivery.late)] if delivery.late else [])]


def _finding(
    finding: Finding, owner: int | None, pictures: Sequence[Picture], indices: Sequence[Index], excerpts: _Excerpts
) -> dict[str, Any]:
    """Convert a finding to JSON data for the page. `owner` is the index of its diagram in `pictures`, or None."""
    witness, affected = finding.witness, finding.affected
    # The columns are those of the line that the page shows. It marks no later line of the span.
    start, end = finding.span
    on_first_line = Span(start, end if end.line == start.line else start)
    span = shortened_span(excerpts[finding.file][start.line], on_first_line)
    steps = {(step.file, step.span) for step in finding.steps}
    data: dict[str, Any] = {
        "code": finding.code,
        "rule": finding.rule_name,
        "severity": str(finding.severity),
        "file": finding.file,
        "line": span.start.line,
        "column": span.start.column,
        "endLine": end.line,
        "endColumn": span.end.column,
        "message": finding.message,
        "help": finding.help,
        "url": finding.url,
        "label": finding.label,
        "topics": [*map(mask, affected.topics[:_MAX_NAMES])] if affected is not None else [],
        "topicCount": len(affected.topics) if affected is not None else 0,
        "pairs": affected.pairs if affected is not None else 0,
        "related": [
            {"file": location.file, "line": location.span.start.line, "message": location.message}
            for location in (
                *finding.steps,
                *(related for related in finding.related if (related.file, related.span) not in steps),
            )
        ],
        "trace": list(witness.trace[:_MAX_TRACE]) if witness is not None else [],
        "estate": owner,
    }
    if owner is not None and pictures[owner].brokers:
        data["show"] = _case(case_of(finding, indices[owner]), pictures[owner])
    return data


def _case(case: FindingCase, picture: Picture) -> dict[str, Any]:
    """Convert a case to JSON data. Its ``sheet`` is an index into ``caseSheets``, or None."""
    foci = [*picture.case_sheets]
    return case._asdict() | {
        "ways": [*map(_way, case.ways)],
        "usual": case.usual and _way(case.usual),
        "focus": sorted(case.focus.brokers),
        "legend": case.legend,
        "sheet": foci.index(case.focus) if case.focus in foci else None,
    }


def _way(way: DrawnPath) -> dict[str, Any]:
    return way._replace(says=mask(way.says))._asdict()


def _excerpts(report: Report, spots: Sequence[tuple[str, int]]) -> _Excerpts:
    """Select the lines of brokers, links and findings. Other lines could hold secrets."""
    # The texts of the findings that cite each line, by file and number.
    wanted: dict[str, dict[int, list[str]]] = {}
    for finding in by_cause(report.findings):
        cited: list[Finding | Related] = [finding, *finding.steps, *finding.related]
        for location in cited:
            wanted.setdefault(location.file, {}).setdefault(location.span.start.line, []).extend(texts_of(finding))
    for file, line in spots:
        wanted.setdefault(file, {}).setdefault(line, [])
    excerpts: _Excerpts = {}
    for file in sorted(wanted):
        text = mask_lines(report.sources.get(file, ()))
        excerpts[file] = {line: excerpt_lines(text, stated) for line, stated in sorted(wanted[file].items())}
    return excerpts


def _lines(excerpts: _Excerpts) -> dict[str, dict[int, str]]:
    """Return the text of the lines that the page shows, by file and number."""
    by_file: dict[str, dict[int, str]] = {}
    for file, by_line in excerpts.items():
        by_file[file] = {
            line: shortened_line(lines, line)[:_LONGEST] for line, lines in by_line.items() if 0 < line <= len(lines)
        }
    return by_file


def _hash(text: str) -> str:
    """Hash an inline script or style sheet for a content security policy."""
    return "sha256-" + base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()


def title_of(gathered: PageContent) -> str:
    """Return the name of a topology file's topology. A deployment is named after its products and brokers."""
    pictures = gathered.pictures
    kinds: set[str] = set()
    topologies = [loaded for parts in gathered.networks for loaded in parts]
    for loaded in topologies:
        opened = gathered.places.unit_of(loaded)
        if opened is not None and loaded.index in opened.joined:
            kinds.update(broker.kind for broker in opened.joined[loaded.index].network.brokers.values())
    if not pictures:
        return "No topology"
    if not kinds:
        return mask(pictures[0].name) if len(pictures) == 1 else counted(len(pictures), "topology", "topologies")
    products = joined(sorted({PRODUCTS[kind].title if kind in PRODUCTS else kind.upper() for kind in kinds}))
    nodes = [
        (loaded.topology.names.shown(broker.id), loaded.topology.names.noun(broker.id))
        for loaded in topologies
        if loaded.topology
        for broker in loaded.topology.brokers
        if not broker.external and broker.part_of is None
    ]
    names = [*dict.fromkeys(name for name, _ in nodes)]  # Environments repeat their brokers.
    if len(kinds) > 1 and len(names) < len(nodes):
        return f"{products}: {counted(len(pictures), 'environment')}"
    if len(names) <= _FEW:
        return f"{products}: {mask(joined(names))}" if nodes else products
    counts = sorted(Counter(noun for _, noun in nodes).items())
    return f"{products}: {joined([counted(count, noun.singular, noun.plural) for noun, count in counts])}"
