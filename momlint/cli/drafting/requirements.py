"""Implements ``momlint init --requirements``: prints a topology file with what works and survives today.

This module drafts the entries for topics, also where links select messages by their content. `queues`, `clients` and
`failures` add theirs, and `drafts` checks the result.
"""

from __future__ import annotations

import json
import os
import re
import textwrap
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from momlint.answers.bridged.suggestions import SuggestedFlow, current_flows, exact_flows
from momlint.base.access import Access, reason
from momlint.base.errors import TooLarge, UsageError
from momlint.base.labels import reserve
from momlint.base.phrasing import listed
from momlint.base.read_cache import real_path
from momlint.base.shell_words import shell_path
from momlint.checking.broken_links import without_broken_links
from momlint.checking.reading import open_unit
from momlint.cli import topologies
from momlint.cli.console import complain, refuse_input, write
from momlint.cli.converting.deployment_key import literal, pinned_deployment_key
from momlint.cli.drafting.clients import with_clients, with_omitted_topics
from momlint.cli.drafting.drafts import AdditionChecker, DraftChecker, Requirements, with_unproved_commented
from momlint.cli.drafting.entries import DraftedTopic, folded, with_patterns
from momlint.cli.drafting.failures import (
    with_domains,
    with_durability,
    with_failover,
    with_outage_remarks,
    with_remaining_durability,
    with_survivors,
)
from momlint.cli.drafting.queues import with_bound_queues, with_forwarded_queues
from momlint.deployments.claims import census_of
from momlint.findings import Report
from momlint.findings.census import CensusEntry, WorkloadRole
from momlint.findings.masking import mask
from momlint.findings.verdict import State, Status
from momlint.model.network.content import ContentNetwork, Path, Sample, has_fallback, passage_of
from momlint.model.network.lowering import Lowered
from momlint.model.network.managed_services import coverage_of
from momlint.model.network.network import Link
from momlint.model.network.publishing import ReservedTopics
from momlint.model.opened import Opened
from momlint.model.topology import Topology
from momlint.model.units import Deployment
from momlint.readers.inputs.grouping import deployments_named
from momlint.readers.inputs.kinds import TOPOLOGY
from momlint.readers.inputs.lookup import deployments_at, named_by
from momlint.readers.inputs.topology_files.description import documents_of
from momlint.readers.inputs.topology_files.facts import is_design
from momlint.readers.products.mqtt.samples import SAMPLE
from momlint.report.not_covered import unchecked_lines
from momlint.run.checking import Run
from momlint.run.options import ReadingOptions
from momlint.source.placeholders import find_placeholders
from momlint.tools.flow.topology import OpenedTopology, topologies_of, unread_input

#: The key for a router network, which routes every address in the same way.
_ANY_ADDRESS = "any-address"
_WIDTH = 118
_EXAMPLE_NAMES = ("topology.yaml", "requirements.mom.yaml")
_UNSAVED = "momlint-init.yaml"
_INTRODUCTION = "# These flows work today. Remove those that you do not need.\n"

_MAX_KEY_LENGTH = 100


def requirements(path: str, name: str | None, reading: ReadingOptions) -> None:
    """Print a document for each deployment at `path`, or the ``topics`` for a topology file. Raises `UsageError`."""
    run = topologies.run_of([path], reading)
    if run.inputs.failures or path == "-":
        raise UsageError(*(run.inputs.failures or ["--requirements needs a folder or file"]))
    documents, additions = [], []
    with run.inputs.reading():
        deployments, units = _deployments(run, path, name)
        designs = _designs(run) if units else []
        for opened in units or topologies.open_all([path], reading):
            if own_designs := [design for design in designs if _describes(design, opened)]:
                additions += _for_designs(run, path, opened, own_designs, deployments)
                continue
            remarks, body = _sections(run, path, opened, deployments)
            if body:
                documents.append(_header(run, path, opened, deployments) + remarks + body)
    if not documents and not additions:
        raise UsageError(f"{path}: found no flow between brokers to require; `momlint inspect` shows the links")
    if documents and units:
        documents[0] = _saving_advice(path) + documents[0]
    write(_INTRODUCTION + "---\n".join([*dict.fromkeys(additions), *documents]))


def from_brokers(name: str | None, reading: ReadingOptions, file: str = "topology.yaml") -> str | None:
    """Return the text of the topology `file` for the brokers in the current folder, or None if there are none."""
    run = topologies.run_of([os.curdir], reading)
    with run.inputs.reading():
        return _drafted_file(run, name, file)


class _Sections(NamedTuple):
    """The comments that open a document, and its requirements, which may be empty."""

    remarks: str
    body: str


def _designs(run: Run) -> list[Opened]:
    """Open the designs among the topology files of a run, one for each document."""
    workspace = run.options.workspace()
    designs = []
    for file, kind in run.inputs.kinds.items():
        if kind != TOPOLOGY:
            continue
        try:
            if any(is_design(loader.checked) for loader in documents_of(file, workspace)):
                designs += [open_unit(deployment, workspace) for deployment in named_by(file, workspace)]
        except OSError as error:
            raise UsageError(f"{error.filename or file}: {reason(error)}") from error
    return [design for design in designs if any(model.design for model in design.describing_files)]


def _describes(design: Opened, opened: Opened) -> bool:
    """Return whether a design has the projects and the standalone brokers of a deployment."""

    def members(deployment: Deployment) -> set[tuple[str, str]]:
        files = {(real_path(loose.file), "") for loose in deployment.loose}
        return files | {(real_path(package.file), package.variant) for package in deployment.packages}

    assert design.deployment is not None
    assert opened.deployment is not None
    return bool(members(opened.deployment)) and members(opened.deployment) <= members(design.deployment)


def _for_designs(
    run: Run, path: str, opened: Opened, designs: Sequence[Opened], deployments: Sequence[Deployment]
) -> list[str]:
    """Return the sections to add to each design of a deployment. A whole file could replace the design."""
    additions = []
    for design in designs:
        models = design.describing_files
        has_requirements = any(model.topics or model.failures for model in models)
        has_same_names = _broker_names(design) == _broker_names(opened)
        # The draft of a new file also covers clients and failures.
        is_whole = len(designs) == 1 and has_same_names and not has_requirements
        remarks, body = _sections(run, path, opened if is_whole else design, deployments)
        has_siblings = len(documents_of(design.source.file, run.options.workspace())) > 1
        document = f", in the document {literal(models[0].name)}" if has_siblings and models[0].name else ""
        if body:
            additions.append(f"# Add them to {design.source.file}{document}.\n{remarks}{body}")
    return additions


def _broker_names(opened: Opened) -> set[str]:
    return {name for part in topologies_of([opened]) for name in part.brokers}


def _drafted_file(run: Run, name: str | None, file: str) -> str | None:
    deployments, units = _deployments(run, os.curdir, name)
    refuse_input([("--force", os.path.basename(file))], [*run.inputs.option_files(), *topologies.input_files(units)])
    brokers = [entry for opened in units for entry in census_of(opened) if entry.role is WorkloadRole.BROKER]
    unread = [*map(mask, unchecked_lines(brokers))]
    if unread:
        command = "momlint init --force" if file == "topology.yaml" else f"momlint init --force {shell_path(file)}"
        unread.append(f"`momlint check` says how to make it readable. Then run `{command}`.")
    complain(*(f"momlint: note: {line}" for line in unread))
    readable = [opened for opened in units if any(part.brokers for part in topologies_of([opened]))]
    if not readable:
        return _header(run, os.curdir, units[0], deployments) + _comment(unread) if unread else None
    units = readable
    documents, omissions = [], []
    for opened in units:
        remarks, body = _sections(run, os.curdir, opened, deployments)
        if body:
            documents.append(_header(run, os.curdir, opened, deployments) + remarks + body)
        elif remarks and len(units) > 1 and opened.deployment:
            omissions.append(f"# The deployment {literal(opened.deployment.name)} has no requirements.\n{remarks}")
        else:
            omissions.append(remarks)
    if not documents:
        return (
            _header(run, os.curdir, units[0], deployments)
            + "".join(omissions)
            + _comment(unread)
            + _example(census_of(units[0]))
        )
    return _INTRODUCTION + "---\n".join(documents) + "".join(omissions) + _comment(unread)


def _example(census: Sequence[CensusEntry]) -> str:
    """Return a comment that lists the brokers and services, and shows how to require a route between them."""
    brokers, services = (
        sorted({mask(entry.name) for entry in census if entry.role is role and entry.is_checked})
        for role in (WorkloadRole.BROKER, WorkloadRole.CLIENT)
    )
    lists = [f"{noun}: {listed(names, 30)}." for noun, names in (("Brokers", brokers), ("Services", services)) if names]
    ends = [*map(literal, (*services, *brokers))][:2] or ["CLIENT_OR_BROKER"]
    introduction = _comment(
        [*lists, "The files show no flow. Require one like this, with your topic and its direction:"]
    )
    return f"{introduction}# topics:\n#   TOPIC: {{publishers: [{ends[0]}], subscribers: [{ends[-1]}]}}\n"


def _deployments(run: Run, path: str, name: str | None) -> tuple[list[Deployment], list[Opened]]:
    """Return the deployments at `path`, and open those that `name` selects."""
    workspace = run.options.workspace()
    try:
        deployments = deployments_at(path, workspace)
        chosen = deployments if name is None else deployments_named(name, deployments)
        units = [open_unit(deployment, workspace) for deployment in chosen]
    except OSError as error:
        raise UsageError(f"{error.filename or path}: {reason(error)}") from error
    if deployments and not chosen:
        raise UsageError(
            f"{path}: there is no deployment `{name}`; it has {listed([unit.name for unit in deployments], 30)}"
        )
    return deployments, units


def _folder(path: str) -> str:
    return path if os.path.isdir(path) else os.path.dirname(path)


def _home(path: str) -> str:
    """Return the folder for a new topology file: the current one, if a file there may read `path`."""
    return os.curdir if Access(os.curdir).has(path) else _folder(path)


def _saving_advice(path: str) -> str:
    """Return a comment that says where to save a draft. Its example replaces no file."""
    home = _home(path)
    folder = "the current folder" if home == os.curdir else home
    for name in _EXAMPLE_NAMES:
        file = os.path.join(home, name)
        # The shell has already emptied a file that the draft is redirected to.
        if not (os.path.isfile(file) and os.path.getsize(file)):
            return f"# Save this file in {folder}, for example as {name}.\n"
    return f"# Save this file in {folder}, under a new name.\n"


def _header(run: Run, path: str, opened: Opened, deployments: Sequence[Deployment]) -> str:
    """Return the lines before the sections: the ``deployment`` key, or a comment if a topology file exists."""
    deployment = opened.deployment
    if deployment is None or deployment.described_by is not None:
        return f"# Add them to {opened.source.file}.\n"
    return "momlint: 1\n" + pinned_deployment_key(deployment, deployments, path, _home(path), run.options.workspace())


def _comment(remarks: Sequence[str]) -> str:
    return "".join(
        f"# {line}\n" for remark in remarks for line in textwrap.wrap(remark, _WIDTH, break_on_hyphens=False)
    )


def _sections(run: Run, path: str, opened: Opened, deployments: Sequence[Deployment]) -> _Sections:
    """Return the sections for an input, and comments. One that has a topology file gets only further flows."""
    parts = topologies_of([opened])
    if any(model.design for model in opened.describing_files):
        # Another document may design the other parts.
        parts = [part for part in parts if opened.source.file in part.files]
    complain(*(f"momlint: note: {gap}" for gap in unread_input([opened], parts)))
    is_new = opened.deployment is not None and opened.deployment.described_by is None
    drafted, comments = _topics(parts, is_new=is_new)
    brokers = {broker.id: None for part in parts for broker in part.topology.brokers if broker.part_of is None}
    if is_new:
        file = os.path.join(_home(path), _UNSAVED)
        trial = DraftChecker(run, file, _header(run, path, opened, deployments))
        if drafted.entries and any(part.topology.syntax_facts.has_mirrors for part in parts):
            # The topology shows that a mirror skips a name with its target's alias only if a requirement has the name.
            drafted, comments = _topics(trial.parts(drafted), is_new=True)
        drafted = _completed(drafted, opened, trial)
        if not any(part.loaded.content for part in parts):
            drafted = drafted._replace(entries=folded(drafted.entries, brokers))
            if all(part.bridged for part in parts):
                drafted = with_outage_remarks(drafted, trial)
    else:
        if len(deployments) <= 1:
            # A file that loses its link becomes another deployment, and a pattern would then silently skip its broker.
            drafted = drafted._replace(entries=[with_patterns(entry, brokers) for entry in drafted.entries])
        description = opened.deployment.described_by if opened.deployment else None
        file, document = (description.file, description.number) if description else (opened.source.file, 0)
        trial = AdditionChecker(run, file, document)
    remarks = _verdict(trial.report(drafted)) if drafted.text else []
    drafted, unproved = with_unproved_commented(drafted, trial)
    remarks += unproved
    remarks += (f"Inferred: {sentence}" for sentence in drafted.inferred)
    remarks += (f"Not protected: {sentence}" for sentence in drafted.unprotected)
    complain(*(f"momlint: note: {remark}" for remark in remarks))
    return _Sections(_comment(remarks), "".join([drafted.text, *comments]))


def _completed(flows: Requirements, opened: Opened, trial: DraftChecker) -> Requirements:
    """Add to the flows between brokers the queues, clients and failures for which the check passes."""
    parts = topologies_of([opened])
    resolved = [part.topology for part in parts]
    drafted = with_survivors(flows.entries, resolved, trial).leaving(*flows.unprotected)
    drafted = with_bound_queues(drafted, resolved, trial)
    drafted = with_durability(with_clients(drafted, resolved, trial), trial)
    drafted = with_failover(drafted, resolved, trial)
    drafted = with_domains(drafted, resolved, trial)
    drafted = with_omitted_topics(with_remaining_durability(drafted, trial), resolved)
    return trial.accepting_cuts(with_forwarded_queues(drafted, [part.loaded for part in parts], trial))


def _verdict(report: Report) -> list[str]:
    """Return a remark if the check of a draft is incomplete, or finds a fault that concerns no requirement."""
    verdict = report.verdict
    if verdict.status is Status.INCOMPLETE:
        return ["The check is Incomplete, so flows may be missing here. `momlint check` lists what it cannot evaluate."]
    if verdict.status is Status.PROVED or any(entry.state is not State.HOLDS for entry in verdict.requirements):
        return []
    return ["The check gives no proof yet. `momlint check` shows what to correct first."]


def _topics(parts: Sequence[OpenedTopology], *, is_new: bool) -> tuple[Requirements, list[str]]:
    """Return the flows of all topologies of an input, and comments. Only a new file can repeat a filter."""
    taken = set() if is_new else {topic.name for part in parts for topic in part.topology.topics}
    entries: list[DraftedTopic] = []
    comments: list[str] = []
    examples, skipped = set[str](), set[str]()
    for part in parts:
        if content := part.loaded.content:
            entries += (entry for entry in content_entries(content, taken) if entry.is_writable)
            continue
        working, faults = without_broken_links(part.loaded)
        if faults:
            skipped.add("The flows over links that do not work today.")
        configuration = part.loaded.configuration
        static_links = configuration.static_links if isinstance(configuration, Lowered) else None
        flows, omitted = _flows(working, taken, static_links, is_new=is_new)
        taken.update(flow.key for flow in flows)
        names = [broker.id for broker in part.topology.brokers]
        flows, omitted = (_publishable(group, names, configuration) for group in (flows, omitted))
        for flow in (*flows, *omitted):
            entry = _entry(flow, names, may_label=is_new)
            if SAMPLE.search(entry.text):
                skipped.add("A flow whose topic has a placeholder without a value.")
            elif mask(entry.text) != entry.text:
                skipped.add("A flow whose topic or broker name may hold a secret.")
            elif any(find_placeholders(entry.text)):
                skipped.add("A flow whose topic or broker name has a template placeholder.")
                comments += entry.commented("This flow works too, but a topology file cannot hold its placeholder")
            elif flow in omitted:
                comments += entry.commented("This flow works too, but `topics` takes each key only once")
            else:
                entries.append(entry)
                if flow.is_example:
                    examples.add(flow.key)
    if examples:
        skipped.add(f"Topics that no filter describes exactly. The draft has examples: {listed(sorted(examples), 5)}.")
    return Requirements(entries).leaving(*sorted(skipped)), comments


def _publishable(flows: Sequence[SuggestedFlow], names: Sequence[str], configuration: object) -> list[SuggestedFlow]:
    """Return the flows without the publishers whose brokers refuse their topics."""
    if not isinstance(configuration, Lowered):
        return [*flows]
    refused = ReservedTopics(configuration.network.peers)
    narrowed = (
        flow._replace(publishers=tuple(broker for broker in flow.publishers if not refused.of(names[broker], flow.key)))
        for flow in flows
    )
    return [flow for flow in narrowed if flow.publishers]


def _flows(
    topology: Topology, taken: Collection[str], static_links: Collection[str] | None, *, is_new: bool
) -> tuple[list[SuggestedFlow], list[SuggestedFlow]]:
    """Return the flows that work today, and separately those whose key is already in use."""
    if topology.protocol != "relay":
        return _router_flows(topology, taken), []
    try:
        return (exact_flows(topology, static_links), []) if is_new else current_flows(topology, taken, static_links)
    except TooLarge as error:
        advice = "fix its message loops first"
        if topology.has_address_choices:
            advice += ", or let fewer addresses lead to several brokers"
        raise UsageError(f"{topology.name}: there are too many flows to list; {advice}") from error


def _router_flows(topology: Topology, taken: Collection[str]) -> list[SuggestedFlow]:
    """Return one flow that needs all linked routers to be connected, or none if there is no link."""
    link_counts = Counter(end for link in topology.links for end in (link.tail, link.head))
    if not link_counts:
        return []
    routers = tuple(sorted(link_counts))
    key = f"{_ANY_ADDRESS}-{len(taken) + 1}" if _ANY_ADDRESS in taken else _ANY_ADDRESS
    # Several subscribers would compete for each message, unless the address is multicast.
    hub = max(routers, key=lambda router: link_counts[router])
    return [SuggestedFlow(key, routers, (hub,))]


def _entry(flow: SuggestedFlow, names: Sequence[str], *, may_label: bool) -> DraftedTopic:
    publishers, subscribers = (
        tuple(sorted(names[broker] for broker in brokers)) for brokers in (flow.publishers, flow.subscribers)
    )
    entry = DraftedTopic(flow.key, publishers, subscribers, flow.arrives_as)
    return entry._replace(key=flow.label, topic=flow.key) if flow.label and may_label else entry


def content_entries(network: ContentNetwork, taken: set[str]) -> Iterator[DraftedTopic]:
    """Yield an entry for each filter value that arrives, and one for the other destinations of each broker.

    Dead letters get none. The keys are added to `taken`.

    For example, an SNS subscription with the filter policy ``{"type": ["order"]}`` gets an entry with a sample message
    of that type. The destinations that no such entry covers get one entry without a message. A *fallback* link carries
    only dead letters, and is never required.
    """
    if not any(coverage_of(passage_of(link)).covered for link in network.declared_links):
        # Requirements would make the verdict of such a deployment "Not proved".
        if network.links:
            complain("momlint: note: skipped a deployment in which no link can be checked; `momlint inspect` says why")
        return
    fed = {link.head for link in network.links if not passage_of(link).is_fallback}
    dead_letters = {link.head for link in network.links} - fed
    by_source = {
        source: [*_message_entries(network, source)] for source in [*network.outgoing] if source not in dead_letters
    }
    inputs = Counter(link.head for link in network.links)
    # A message that reaches a destination with one input has crossed that link.
    reached = (goal for entries in by_source.values() for entry in entries for goal in entry.subscribers)
    crossed = {goal for goal in reached if inputs[goal] == 1}
    for source, entries in by_source.items():
        covered = {link.head for link in network.outgoing[source] if link.head in crossed}
        for entry in entries:
            covered.update(entry.subscribers)
            yield _with_shown_names(entry._replace(key=reserve(entry.key, taken, separator="-")), network)
        if others := _other_goals(network, source, covered):
            key = reserve(f"+/+/{_without_wildcards(network.names.shown(source))}", taken, separator="-")
            yield _with_shown_names(DraftedTopic(key, (source,), others), network)


def _with_shown_names(entry: DraftedTopic, network: ContentNetwork) -> DraftedTopic:
    shown = network.names.shown
    return entry._replace(publishers=(*map(shown, entry.publishers),), subscribers=(*map(shown, entry.subscribers),))


def _message_entries(network: ContentNetwork, source: str) -> Iterator[DraftedTopic]:
    """Yield one entry for each message. Its subscribers lie behind the filters that list its value."""
    listing: dict[str, tuple[Sample, list[Link]]] = {}
    for link in network.outgoing[source]:
        if not passage_of(link).is_fallback:
            samples = (sample for sample in network.selection.samples(link) if not sample.is_excluded)
            for sample in {sample.message: sample for sample in samples}.values():
                listing.setdefault(sample.message, (sample, []))[1].append(link)
    for message, (sample, links) in listing.items():
        arrivals = network.arrivals_through(links, json.loads(message))
        goals = {path[-1].head for path, is_certain in arrivals if is_certain and not has_fallback(path)}
        entry = DraftedTopic(
            _without_wildcards(sample.label)[:_MAX_KEY_LENGTH] or "message",
            (source,),
            tuple(sorted(goals)),
            message=message,
        )
        if goals and entry.is_writable:
            yield entry
        elif goals:
            complain(
                f"momlint: note: skipped a filter value of `{source}` that may be a secret or a template placeholder"
            )


def _other_goals(network: ContentNetwork, source: str, covered: set[str]) -> tuple[str, ...]:
    """Return the brokers outside `covered` that some message from `source` certainly reaches."""
    goals = []
    for goal in sorted(network.downstream(source) - covered):
        path, example = network.delivery(_regular(network.paths_between(source, goal)))
        if path and example.is_certain:
            goals.append(goal)
    return tuple(goals)


def _regular(paths: Sequence[Path]) -> list[Path]:
    return [path for path in paths if not has_fallback(path)]


def _without_wildcards(text: str) -> str:
    return re.sub(r" ?[+#]", "_", text)
