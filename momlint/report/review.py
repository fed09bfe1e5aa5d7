"""Renders the result of ``momlint diff`` for bridged topologies and for several deployments.

`momlint.tools.diff.review` computes the `Review`. Each change becomes a sentence such as "`orders/#` from `edge1` no
longer reaches `hub`". The text and Markdown formats merge similar sentences, and JSON lists every change.
`momlint.report.changes` (imported as ``routed``) renders the changes of routed topologies.

Where links select messages by their content, the changes include the filter values that destinations gain or lose.
"""

from __future__ import annotations

import json
import os
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from momlint.base.escaping import json_printable, printable
from momlint.base.nouns import BROKER, Noun, common_noun
from momlint.base.phrasing import LISTED, counted, joined, listed
from momlint.findings.change_records import (
    BacklogChange,
    ClientChange,
    ComparedClasses,
    DeploymentChanges,
    FactChange,
    FailureScenario,
    FlowChange,
    Review,
    StoreChange,
    TopicDescription,
    ValueChange,
)
from momlint.findings.masking import mask, mask_data
from momlint.findings.masking.text import MASK
from momlint.report import changes as routed
from momlint.report.markdown import MOST
from momlint.report.topology_changes import (
    changes_as_json,
    entry_sentence,
    fact_as_json,
    fact_sentences,
    failure_as_json,
    inline,
    line_as_json,
    line_phrase,
    promise_sentence,
    requirement_sentences,
)
from momlint.report.wording import no_command

#: At most this many brokers or filters are named in one phrase.
_NAMED = 3
_VERBS = {
    "looping": "now loops between",
    "lost": "no longer reaches",
    "renamed": "now reaches",
    "duplicated": "is now duplicated at",
    "unsubscribed": "no longer matches a subscription at",
    "gained": "now reaches",
    "subscribed": "now matches a subscription at",
    "deduplicated": "has fewer copies at",
    "loop-fixed": "no longer loops between",
}
_CLIENT_VERBS = {"lost": "loses", "refused": "cannot use", "regranted": "has a new grant on", "gained": "gains"}

_VALUE_VERBS = {"lost": "loses", "gained": "gains"}


def text(review: Review) -> str:
    """Render the changes of each deployment, followed by the verdict."""
    lines = []
    for title, items in _blocks(review):
        lines += [f"{title}:", *(f"  {item}" for item in items), ""]
    return "".join(no_command(printable(mask(line)), "./") + "\n" for line in [*lines, _verdict(review)])


def markdown(review: Review) -> str:
    """Render the verdict and lists of changes, within GitHub's size limit."""
    result = f"### momlint diff\n\n{_verdict(review)}\n"
    for title, items in _blocks(review):
        block = f"\n**{inline(title)}**\n\n" + "".join(f"- {inline(item)}\n" for item in items)
        if len(result) + len(block) > MOST:
            return result + "\nMore changes are omitted. `--format json` lists them all.\n"
        result += block
    return result


def json_text(review: Review) -> str:
    """Render every change as JSON, with all broker names."""
    deployments = [
        {
            "name": deployment.name,
            "added_brokers": deployment.added,
            "removed_brokers": deployment.removed,
            "changes": [*map(_as_json, deployment.changes)],
            "routed": [json.loads(routed.json_text(comparison)) for comparison in deployment.routed],
            **({"stores": [change._asdict() for change in deployment.stores]} if deployment.stores else {}),
            **({"filter_values": [*map(value_as_json, deployment.values)]} if deployment.values else {}),
            **_facts_as_json(deployment),
            **_clients_as_json(deployment),
            **changes_as_json(deployment.requirements, deployment.promises, deployment.entries),
            **({"backlogs": [*map(_backlog_as_json, deployment.backlogs)]} if deployment.backlogs else {}),
            **({"unlisted": deployment.unlisted} if deployment.unlisted else {}),
        }
        for deployment in review.deployments
    ]
    document: dict[str, object] = {
        "version": routed.VERSION,
        "summary": {"breaking": review.breaking, "complete": not (review.incomplete or review.undecided)},
        "incomplete": review.incomplete,
        "undecided": review.undecided,
        "deployments": deployments,
    }
    if review.effects:
        document["effects"] = [effect._asdict() | line_as_json(effect.line) for effect in review.effects]
    if review.classes:
        document["classes"] = [
            {"file": file, "topic": topic, "alike": size}
            for file, sizes in review.classes
            for topic, size in sizes.items()
        ]
    return json_printable(json.dumps(mask_data(document), ensure_ascii=False, indent=2) + "\n")


def _backlog_as_json(change: BacklogChange) -> dict[str, object]:
    values = {"key": change.key, "names": [*change.names], "old": change.old, "new": change.new}
    return values | line_as_json(change.line)


def _backlog_sentence(change: BacklogChange) -> str:
    subject = f"`{change.key}` of {listed([*change.names])}"
    if change.old is None:
        text = f"{subject} is now stated as {change.new}"
    elif change.new is None:
        text = f"{subject} was {change.old}, and is no longer stated"
    else:
        text = f"{subject} changes from {change.old} to {change.new}"
    return f"{text} ({line_phrase(change.line)})"


def _as_json(change: FlowChange) -> dict[str, object]:
    data: dict[str, object] = change._asdict() | {"topics": change.topics._asdict()}
    del data["failure"], data["message"]
    if change.message:
        data["message"] = without_secrets(json.loads(change.message))
    if change.failure is not None:
        data["failure"] = failure_as_json(change.failure)
    return data


def _facts_as_json(deployment: DeploymentChanges) -> dict[str, object]:
    keys = {
        "stronger_stores": [change._asdict() for change in deployment.stronger_stores],
        "facts": [*map(fact_as_json, deployment.facts)],
    }
    return {key: value for key, value in keys.items() if value}


def _clients_as_json(deployment: DeploymentChanges) -> dict[str, object]:
    changes = [
        change._asdict()
        | {"names": change.names and change.names._asdict(), "direction": change.direction or None}
        | line_as_json(change.line)
        for change in deployment.clients
    ]
    keys = {
        "clients": changes,
        "added_clients": deployment.added_clients,
        "removed_clients": deployment.removed_clients,
        "unchecked_clients": deployment.unchecked_clients,
    }
    return {key: value for key, value in keys.items() if value}


def topics_phrase(topics: TopicDescription) -> str:
    """Describe a set of topics by its filters and exceptions."""
    if not topics.filters:
        return f"a topic such as `{topics.example}`"
    exceptions = f" (except {listed(topics.excluded, _NAMED)})" if topics.excluded else ""
    return joined([f"`{topic_filter}`" for topic_filter in topics.filters], "or") + exceptions


def brokers_phrase(names: Sequence[str]) -> str:
    """List brokers, and count those with similar names, as in ``150 edge brokers``."""
    groups: dict[str, list[str]] = defaultdict(list)
    for name in names:
        leading_letters = re.split(r"[\W\d_]", name)[0]
        groups[leading_letters].append(name)
    counts, single = [], []
    for stem, members in groups.items():
        if stem and len(members) > _NAMED:
            prefix = re.sub(r"[\W\d_]+[^\W\d_]*$", "", os.path.commonprefix(members))  # noqa: RUF071 - not paths
            counts.append(counted(len(members), f"{prefix} broker"))
        else:
            single += members
    if len(single) > _NAMED + 1:
        counts.append(counted(len(single) - _NAMED, "other broker"))
        del single[_NAMED:]
    return joined([*(f"`{name}`" for name in single), *counts])


def _nodes_phrase(ids: Sequence[str], deployment: DeploymentChanges) -> str:
    """List brokers as `brokers_phrase` does. List other nodes by their shown names, and count the last ones."""
    if _noun_for(ids, deployment) == BROKER:
        return brokers_phrase(ids)
    named = ids[:_NAMED] if len(ids) > _NAMED + 1 else ids
    words = [f"`{deployment.resources[id_][1]}`" for id_ in named]
    if others := ids[len(named) :]:
        noun = _noun_for(others, deployment)
        words.append(counted(len(others), f"other {noun.singular}", f"other {noun.plural}"))
    return joined(words)


def _noun_for(ids: Sequence[str], deployment: DeploymentChanges) -> Noun:
    return common_noun(deployment.resources[id_][0] if id_ in deployment.resources else BROKER for id_ in ids)


def _blocks(review: Review) -> Iterator[tuple[str, list[str]]]:
    """Yield the title and the items of each section that is not empty. Long lists are cut."""
    blocks = [("Not fully read", review.incomplete), ("Not compared", review.undecided)]
    for title, breaking in (("Breaking effects", True), ("Effects", False)):
        effects = (effect for effect in review.effects if effect.breaking == breaking)
        blocks.append(
            (f"{title} on the running system", [f"{effect.message} ({line_phrase(effect.line)})" for effect in effects])
        )
    for title, breaking in (("Breaking changes", True), ("Non-breaking changes", False)):
        blocks += [
            (f"{title} in `{deployment.name}`", [*_items(deployment, breaking=breaking)])
            for deployment in review.deployments
        ]
    for deployment in review.deployments:
        blocks.append((f"Weaker promises in `{deployment.name}`", [*map(promise_sentence, deployment.promises)]))
        blocks.append((f"Outages and backlogs in `{deployment.name}`", [*map(_backlog_sentence, deployment.backlogs)]))
        facts = fact_sentences(_further_facts(deployment, breaking=False))
        blocks.append((f"Declarations in `{deployment.name}`", [*facts]))
        nodes = (("added", deployment.added), ("removed", deployment.removed))
        noun = _noun_for([*deployment.added, *deployment.removed], deployment)
        lines = [f"{verb} {_nodes_phrase(names, deployment)}" for verb, names in nodes if names]
        lines += [entry_sentence(change) for change in deployment.entries if change.noun == "member"]
        blocks.append((f"{noun.plural.capitalize()} in `{deployment.name}`", lines))
        links = [entry_sentence(change) for change in deployment.entries if change.noun == "link"]
        blocks.append((f"Links in `{deployment.name}`", links))
        unlisted = [f"{flows} are too many; `check` covers the required routes" for flows in deployment.unlisted]
        blocks.append((f"Not listed in `{deployment.name}`", unlisted))
        clients = (
            ("added", deployment.added_clients),
            ("no longer found", deployment.removed_clients),
            ("no longer fully checked", deployment.unchecked_clients),
        )
        blocks.append(
            (f"Clients in `{deployment.name}`", [f"{verb} {listed(names)}" for verb, names in clients if names])
        )
        blocks.append(
            (
                f"Scenarios in `{deployment.name}`",
                [line for comparison in deployment.routed for line in routed.omissions(comparison)],
            )
        )
    blocks.append(("Compared by class", [*map(_classes_sentence, review.classes)]))
    for title, items in blocks:
        if len(items) > routed.SHOWN:
            more = f"and {len(items) - routed.SHOWN:,} more (`--format json` lists them all)"
            yield title, [*items[: routed.SHOWN], more]
        elif items:
            yield title, items


def _classes_sentence(compared: ComparedClasses) -> str:
    topics = counted(len(compared.sizes), "topic stands", "topics stand")
    total = sum(compared.sizes.values())
    return f"{compared.file}: {topics} for {total:,} alike ones, which change in the same way"


def _items(deployment: DeploymentChanges, *, breaking: bool) -> Iterator[str]:
    """Yield one sentence per change. Changes that differ only in numbers share a sentence if there are many."""
    yield from _client_sentences([change for change in deployment.clients if change.breaking == breaking])
    yield from value_sentences(change for change in deployment.values if change.breaking == breaking)
    similar: dict[str, list[str]] = defaultdict(list)
    for sentence in _sentences(_flows_beyond_values(deployment, breaking=breaking), deployment):
        similar[re.sub(r"\d+", "0", sentence)].append(sentence)
    for sentences in similar.values():
        if len(sentences) > _NAMED:
            yield f"{sentences[0]} (and {counted(len(sentences) - 1, 'similar change')})"
        else:
            yield from sentences
    if breaking:
        yield from fact_sentences(_further_facts(deployment, breaking=True))
    stores = (*deployment.stores, *deployment.stronger_stores)
    yield from (_store_sentence(change) for change in stores if change.breaking == breaking)
    yield from requirement_sentences([change for change in deployment.requirements if change.breaking == breaking])
    for comparison in deployment.routed:
        yield from routed.sentences(comparison, breaking=breaking)


def _further_facts(deployment: DeploymentChanges, *, breaking: bool) -> Iterator[FactChange]:
    """Yield the changed facts, without those that a sentence about a client or a store's failures already states."""
    of_clients = {
        (change.kind, change.broker, change.line.number, os.path.basename(change.line.file), change.names.filters)
        for change in deployment.clients
        if change.names and (change.breaking or not breaking)
    }
    stores = (*deployment.stores, *deployment.stronger_stores)
    of_stores = {(name, change.file, change.line) for change in stores for name in change.stores}
    for fact in deployment.facts:
        file, number, _ = fact.line
        if fact.kind == "changed":
            is_stated = (fact.names.example, file, number) in of_stores
        else:
            is_stated = (fact.kind, fact.broker, number, os.path.basename(file), fact.names.filters) in of_clients
        if fact.breaking == breaking and not is_stated:
            yield fact


def _flows_beyond_values(deployment: DeploymentChanges, *, breaking: bool) -> list[FlowChange]:
    """Return the flow changes, without the example messages that only repeat a listed change of a filter value."""
    flows = [change for change in deployment.changes if change.breaking == breaking]
    listed_values: dict[object, list[str]] = defaultdict(list)
    for value in deployment.values:
        if value.breaking == breaking:
            listed_values[value.kind, (value.source,), (value.destination,)].append(value.value)
    repeated = {
        (flow.kind, flow.sources, flow.message)
        for flow in flows
        if any(value in flow.message for value in listed_values.get((flow.kind, flow.sources, flow.destinations), ()))
    }
    return [flow for flow in flows if (flow.kind, flow.sources, flow.message) not in repeated]


def _sentences(changes: Sequence[FlowChange], deployment: DeploymentChanges) -> Iterator[str]:
    """Describe changes. Merge those of many sources that each add their own prefix."""
    groups: dict[object, list[FlowChange]] = defaultdict(list)
    for change in changes:
        subject = change.message or change.topics
        key = change.kind, subject, change.destinations, change.copies, bool(change.old_names), change.failure
        groups[key].append(change)
    for group in groups.values():
        if len(group) > _NAMED:
            sources = tuple(sorted({name for change in group for name in change.sources}))
            yield _sentence(group[0]._replace(sources=sources), deployment, ", for example")
        else:
            yield from (_sentence(change, deployment) for change in group)


def _sentence(change: FlowChange, deployment: DeploymentChanges, qualifier: str = "") -> str:
    """Describe a flow change in one sentence. `qualifier` precedes the "as …" clause with the delivered topic names."""
    subject = f"a message such as `{change.message}`" if change.message else topics_phrase(change.topics)
    sentence = f"{_circumstances(change.failure)}{subject} from {_nodes_phrase(change.sources, deployment)} "
    sentence += f"{_VERBS[change.kind]} {_nodes_phrase(change.destinations, deployment)}"
    names = change.new_names or change.old_names
    if change.kind == "renamed":
        sentence += f"{qualifier} as {listed(names)} instead of {listed(change.old_names)}"
    elif names and (change.kind == "lost" or names != (change.topics.filters or (change.topics.example,))):
        sentence += f"{qualifier} as {listed(names)}"
    return sentence if change.copies is None else f"{sentence} ({counted(change.copies, 'copy', 'copies')})"


def _client_sentences(changes: Sequence[ClientChange]) -> Iterator[str]:
    """Describe the changes of clients. Names and clients that one line affects in the same way share a sentence."""
    names: dict[ClientChange, list[TopicDescription]] = defaultdict(list)
    for change in changes:
        group = names[change._replace(names=None, direction="")]
        if change.names:
            group.append(change.names)
    clients: dict[tuple[ClientChange, tuple[TopicDescription, ...]], list[str]] = defaultdict(list)
    for change, topic_sets in names.items():
        clients[change._replace(client=""), tuple(dict.fromkeys(topic_sets))].append(change.client)
    for (change, shared), affected in clients.items():
        yield _client_sentence(change, shared, affected)


def _client_sentence(change: ClientChange, names: Sequence[TopicDescription], clients: Sequence[str]) -> str:
    """Describe a change for `clients` and the topics in `names`, with its reason and source line.

    The first client is the subject. Without `names`, the sentence is about the client's broker.
    """
    first, *others = clients
    subject = f"`{first}`" + (f" (like {listed(others, _NAMED)})" if others else "")
    phrases = [topics_phrase(topics) for topics in names[:LISTED]]
    if len(names) > LISTED:
        phrases.append(f"{len(names) - LISTED:,} more")
    if not names:
        affected_names = "its broker"
    elif all(topics.filters for topics in names):
        is_single = len(names) == 1 and names[0].filters == (names[0].example,) and change.kind != "regranted"
        affected_names = f"the {change.noun}{'' if is_single else 's'} {joined(phrases)}"
    else:
        affected_names = joined(phrases)
    if change.sources:
        affected_names += f" from {brokers_phrase(change.sources)}"
    if change.broker:
        affected_names += f" at `{change.broker}`" if names else f" `{change.broker}`"
    return f"{subject} {_CLIENT_VERBS[change.kind]} {affected_names}: {change.reason} ({line_phrase(change.line)})"


def _store_sentence(change: StoreChange) -> str:
    first, *others = change.stores
    store = f"the {change.noun} `{first}`" if first else f"each {change.noun}"
    subject = f"{store} of `{change.cluster}`" + (f" (and {len(others):,} more)" if others else "")
    if change.lost_in_restart is not None:
        effect = f"no longer survives a restart: {change.lost_in_restart}"
    elif change.new_failures is None:
        effect = "now survives a restart"
    elif change.old_failures == -1:
        effect = "now accepts writes"
    elif change.new_failures == -1:
        effect = "no longer accepts writes"
    elif change.new_failures == 0:
        effect = "no longer survives the failure of a member"
    else:
        effect = f"now survives {counted(change.new_failures, 'failed member')} instead of {change.old_failures}"
    return f"{subject} {effect} ({change.file}:{change.line})"


def _circumstances(failure: FailureScenario | None) -> str:
    if failure is None:
        return ""
    if failure.colour is not None:
        return f"in scenario `{failure.colour}`, "
    return f"if {listed(failure.failed)} {'fails' if len(failure.failed) == 1 else 'fail'}, "


def _verdict(review: Review) -> str:
    verdict = _flow_verdict(review)
    promises = sum(len(deployment.promises) for deployment in review.deployments)
    return f"{verdict} {counted(promises, 'promise is', 'promises are')} weaker." if promises else verdict


def _flow_verdict(review: Review) -> str:
    """Summarise how many deployments change, whether a change is breaking, and whether the comparison is incomplete."""
    changed = sum(
        bool(
            deployment.changes
            or deployment.requirements
            or deployment.values
            or deployment.stores
            or deployment.stronger_stores
            or deployment.facts
            or deployment.clients
            or any(comparison.changes for comparison in deployment.routed)
        )
        for deployment in review.deployments
    )
    total = counted(len(review.deployments), "deployment")
    total += "" if review.colour is None else f" in scenario `{review.colour}`"
    partial = bool(review.incomplete or review.undecided)
    caveat = "Incomplete: some input was not read or compared, so"
    if not changed and not review.effects:
        if partial:
            return f"{caveat} message flow may have changed."
        if any(section.unlisted or any(map(routed.omits_paths, section.routed)) for section in review.deployments):
            return f"No required route breaks in {total}."
        return f"No delivery changes in {total}."
    verdict = f"Message flow changes in {changed:,} of {total}"
    if not changed:
        verdict = f"The edit has {counted(len(review.effects), 'effect')} on the running system"
    if review.breaking:
        verdict += ", with breaking changes"
        flows = [change for deployment in review.deployments for change in deployment.changes if change.breaking]
        is_routed = any(
            comparison.of("broken") for deployment in review.deployments for comparison in deployment.routed
        )
        never_work = any(change.new_failures == -1 for deployment in review.deployments for change in deployment.stores)
        stops_client = any(change.breaking for deployment in review.deployments for change in deployment.clients)
        loses_value = any(change.breaking for deployment in review.deployments for change in deployment.values)
        required = (change for deployment in review.deployments for change in deployment.requirements)
        fails_now = any(change.breaking and change.failure is None for change in required)
        loses_fact = any(change.breaking for deployment in review.deployments for change in deployment.facts)
        fails_to_apply = any(effect.breaking for effect in review.effects)
        is_immediate = (
            loses_fact or fails_to_apply or is_routed or never_work or stops_client or loses_value or fails_now
        )
        if not is_immediate and review.colour is None and all(change.failure for change in flows):
            verdict += " only after a failure"
    return f"{verdict}. {caveat} the real changes may differ." if partial else f"{verdict}."


def value_sentences(changes: Iterable[ValueChange]) -> Iterator[str]:
    """Yield one sentence for the values of one field that a line gives to a destination, or takes from it."""
    groups: dict[ValueChange, list[str]] = defaultdict(list)
    for change in changes:
        value = _shown(change)
        groups[change._replace(value="")].append(value if isinstance(value, str) and value else json.dumps(value))
    for change, values in groups.items():
        listed_values = f"values such as {listed(values)}" if change.is_example else listed(values)
        line = f"{change.line.file}:{change.line.number}{', old version' if change.line.is_old else ''}"
        subject, source = _named(change.shown_destination), _named(change.shown_source)
        yield f"{subject} {_VALUE_VERBS[change.kind]} {listed_values} in `{change.field}` from {source} ({line})"


def _named(shown: str) -> str:
    kind, _, name = shown.partition("/")
    return f"the {kind} `{name}`"


def value_as_json(change: ValueChange) -> dict[str, object]:
    """Return a change as an object of ``diff --format json``."""
    return {
        "kind": change.kind,
        "breaking": change.breaking,
        "source": change.source,
        "destination": change.destination,
        "destination_name": change.shown_destination,
        "field": change.field,
        "value": _shown(change),
        "example": change.is_example,
        "file": change.line.file,
        "line": change.line.number,
        "version": "old" if change.line.is_old else "new",
    }


def _shown(change: ValueChange) -> object:
    return without_secrets(json.loads(change.value), change.field.rpartition(".")[2])


def without_secrets(value: object, key: str = "") -> object:
    """Mask the parts of a JSON value whose keys show that they are secrets."""
    if isinstance(value, dict):
        return {name: without_secrets(item, name) for name, item in value.items()}
    if isinstance(value, list):
        return [without_secrets(item, key) for item in value]
    setting = json.dumps({key: value}, ensure_ascii=False)
    return value if mask(setting) == setting else MASK
