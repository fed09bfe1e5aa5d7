"""MOM850: a change replaces a name in one service, another service keeps the old name, and none has the new one.

`DeployedNames` adds what the deployments show about a mention: its client, its direction and its brokers. Names and
mentions have indexes, so that a change which renames something in every file takes linear time.

The rule reports nothing if all mentions publish or all subscribe, or if a mention is only added, removed or moved into
a constant. It does not compare services that use different brokers, Compose files with Kubernetes manifests, or
different environments. With ``--changed``, an edit of code selects no deployment, so no requirement makes it an error.
"""

from __future__ import annotations

import posixpath
import re
from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import lru_cache, partial
from typing import Final, NamedTuple

from momlint.base.environments import are_apart, environments_in
from momlint.base.phrasing import phrase
from momlint.checking.reading import open_unit
from momlint.deployments.changes.renames.files import is_settings
from momlint.deployments.changes.renames.mentions import WILDCARD, Cue, NameMention, Replacement, has_variable_cue
from momlint.deployments.changes.renames.services import Service, built_folder, nearest_folder, service_folders
from momlint.findings import CheckedRequirement, Problem, Related
from momlint.findings.masking import MASK
from momlint.model.network import topics
from momlint.model.network.declared_facts import RECEIVE, NameRules, facts_of
from momlint.model.network.network import Network
from momlint.model.opened import Opened, real_location
from momlint.model.units import Deployment, Unit
from momlint.readers.checks.certainty import graded
from momlint.readers.inputs.clients.reading import applications_of, projects_again
from momlint.readers.products.applications.keys import words_of
from momlint.readers.products.mqtt import filters
from momlint.readers.products.nats import subjects
from momlint.source.workspace import Workspace, attempt

#: A text with a word and a wildcard.
_FILTER: Final = re.compile(r"(?<![\w./:+#*>-])(?:[\w./:-]++(?<=\w[./])[+#*>]|(?:/?[+#*][./])++\w)[\w./:+#*>-]*")

_WORD: Final = re.compile(r"\w+")
#: Stands for every name, and for every broker, in the key of an index.
_ANY: Final = None


class OneSidedRename(NamedTuple):
    """An `edited` mention, and one that has `kept` the old name."""

    old_name: str
    edited: NameMention
    kept: NameMention
    is_binding: bool
    #: Whether the edited service may still use the old name, through another mention.
    is_partial: bool

    @property
    def deployments(self) -> set[str]:
        """Return the names of the deployments in which the edited service is a client."""
        return {deployment for deployment, _ in self.edited.brokers}

    def breaks(self, requirement: CheckedRequirement) -> bool:
        """Return whether a requirement names the edited client and the old name."""
        topic = requirement.stated_filter or requirement.topic
        clients = {client.name for client in requirement.clients if client.role != "never"}
        is_left = names_meet(topic, self.old_name) and not names_meet(topic, self.edited.name)
        return is_left and not self.is_partial and not clients.isdisjoint(self.edited.service.workloads)

    def problem(self, broken: Sequence[CheckedRequirement]) -> Problem:
        """Describe the rename, with the requirements that it `breaks`."""
        edited, kept = self.edited, self.kept
        keeper = phrase("rename-binding") if self.is_binding else _title(kept)
        message = phrase("renamed-on-one-side", old=self.old_name, new=edited.name, other=keeper, kept=kept.name)
        label, data = f"was `{self.old_name}`", {"old_name": self.old_name, "new_name": edited.name}
        if edited.secret_key and kept.secret_key and not (edited.is_shown or kept.is_shown or broken):
            message = phrase("changed-on-one-side", key=edited.secret_key, other=keeper)
            label, data = "the change is here", dict.fromkeys(data, MASK)
        related = [Related(kept.file, kept.span, "the other side")]
        related += (Related(entry.file, entry.span, "required here") for entry in broken)
        problem = Problem(
            code="MOM850",
            span=edited.span,
            message=phrase("required-name-renamed", rename=message) if broken else message,
            help="rename the other side too, or let the subscribers read both names first",
            related=tuple(related),
            file=edited.file,
            label=label,
            data=data,
        )
        if broken or (_is_shown_route(edited, kept) and not self.is_partial):
            return graded(problem)
        return graded(problem, "one of these mentions is unused, or the two sides exchange no messages")


def one_sided_renames(
    replacements: Sequence[Replacement], mentions: Sequence[NameMention], deployed: DeployedNames
) -> Iterator[OneSidedRename]:
    """Yield one rename for each old name and service. `mentions` are those of the work tree."""
    placed, bindings = MentionIndex(map(deployed.placed, mentions)), MentionIndex(deployed.bindings)
    edits = [Replacement(old_name, deployed.placed(mention)) for old_name, mention in replacements]
    reported: dict[str, MentionIndex] = defaultdict(MentionIndex)
    for old_name, edited in sorted(edits, key=lambda edit: not edit.mention.is_shown):
        earlier = reported[old_name].near(edited)
        if any(edited.service.is_same(other.service) and _may_meet(edited, other, deployed) for other in earlier):
            continue
        nearby = _Nearby(edited, placed, deployed)
        if _is_overridden(edited, nearby):
            continue
        if rename := _rename(old_name, edited, nearby, _Nearby(edited, bindings, deployed)):
            reported[old_name].add(edited)
            yield rename


class MentionIndex:
    """Mentions by their name or their variable, and by their brokers. A search keeps their order."""

    def __init__(self, mentions: Iterable[NameMention] = ()) -> None:
        self._mentions: list[NameMention] = []
        self._positions: dict[tuple[Hashable, Hashable], list[int]] = defaultdict(list)
        for mention in mentions:
            self.add(mention)

    def add(self, mention: NameMention) -> None:
        """Add a mention."""
        name = "filter" if WILDCARD.search(mention.name) else ("name", mention.name)
        for key in (_ANY, name, ("variable", mention.variable)):
            for broker in (_ANY, *(mention.brokers or ["unknown"])):
                self._positions[key, broker].append(len(self._mentions))
        self._mentions.append(mention)

    def near(self, edited: NameMention) -> Iterator[NameMention]:
        """Yield the mentions that may be at a broker of the `edited` one."""
        return self._find([_ANY], edited)

    def named(self, name: str, edited: NameMention) -> Iterator[NameMention]:
        """Yield those of them that may meet a name or a filter."""
        return self._find([_ANY] if WILDCARD.search(name) else [("name", name), "filter"], edited)

    def setting(self, variables: Iterable[str], edited: NameMention) -> Iterator[NameMention]:
        """Yield those of them that set one of some variables."""
        return self._find([("variable", variable) for variable in variables], edited)

    def _find(self, keys: Iterable[Hashable], edited: NameMention) -> Iterator[NameMention]:
        brokers = ["unknown", *edited.brokers] if edited.brokers else [_ANY]
        positions: set[int] = set()
        for key in keys:
            for broker in brokers:
                positions.update(self._positions.get((key, broker), ()))
        return (self._mentions[position] for position in sorted(positions))


class DeployedNames:
    """The clients and bindings of some units. `files` has all files of the repository."""

    def __init__(self, units: Iterable[Unit], workspace: Workspace, files: Iterable[str]) -> None:
        self._folders = service_folders(files)
        self._uses: dict[tuple[str, int, str], list[NameMention]] = defaultdict(list)
        self._brokers: dict[Service, set[tuple[str, str]]] = defaultdict(set)
        self._clients: dict[str, set[Service]] = defaultdict(set)
        self.bindings: list[NameMention] = []
        #: The folders of the Compose projects that start a broker.
        self.stacks: set[str] = set()
        for unit in units:
            if isinstance(unit, Deployment) and not unit.is_test_data:
                projects = (package for package in unit.packages if package.format == "compose")
                self.stacks.update(posixpath.dirname(package.file) for package in projects)
                if opened := attempt(partial(open_unit, unit, workspace)):
                    built = dict(_built_folders(unit, workspace))
                    for lowered in opened.joined.values():
                        self._add_clients(unit, opened, lowered.network, built)
                        self.bindings += _bindings(unit, opened, lowered.network)

    def placed(self, mention: NameMention) -> NameMention:
        """Return a mention with its service, and with the facts about that service."""
        service = mention.service
        if not service.platform:
            service = service._replace(folder=nearest_folder(mention.file, self._folders))
        if uses := self._uses.get((mention.file, mention.span.start.line, mention.name)):
            directions = {use.cue.direction for use in uses}
            return mention._replace(
                service=service._replace(workloads=service.workloads.union(*(use.service.workloads for use in uses))),
                cue=mention.cue._replace(direction=min(directions) if len(directions) == 1 else ""),
                brokers=frozenset().union(*(use.brokers for use in uses)),
                is_shown=all(use.is_shown for use in uses),
            )
        candidates = {client for key in service.keys for client in self._clients.get(key, ())}
        clients = [client for client in candidates if client.is_same(service)]
        if not service.workloads:
            service = service._replace(workloads=frozenset().union(*(client.workloads for client in clients)))
        return mention._replace(service=service, brokers=frozenset().union(*map(self._brokers.__getitem__, clients)))

    def _add_clients(self, unit: Deployment, opened: Opened, network: Network, built: Mapping[str, str]) -> None:
        hops_of = defaultdict(list)
        for hop in network.client_hops:
            hops_of[hop.client].append(hop)
        for application in network.attached.applications:
            service = Service(frozenset([application.name]), built.get(application.owner.id, ""))
            for key in service.keys:
                self._clients[key].add(service)
            hops = [hop for hop in hops_of[application.name] if hop.node]
            for session in application.sessions:
                nodes = [
                    node for hop in hops if hop.protocol == session.protocol for node in (hop.node, *hop.other_nodes)
                ]
                brokers = frozenset(_broker_id(unit, network, node) for node in nodes)
                self._brokers[service] |= brokers
                is_shown = bool(brokers and session.connections) and not session.doubt
                for use in (*session.uses, *session.routing_keys):
                    file, span = real_location(opened, application.owner.file_of(use.at), use.at.span)
                    name, cue = use.name or "", Cue(direction=use.direction)
                    mention = NameMention(name, file, span, cue, service, brokers=brokers, is_shown=is_shown)
                    self._uses[file, span.start.line, name].append(mention)


class _Nearby(NamedTuple):
    """The mentions of an index that may be about the same objects as an `edited` one."""

    edited: NameMention
    mentions: MentionIndex
    deployed: DeployedNames

    def meeting(self, name: str) -> Iterator[NameMention]:
        """Yield those that have a topic in common with a name."""
        for mention in self.mentions.named(name, self.edited):
            if names_meet(mention.name, name) and _may_meet(self.edited, mention, self.deployed):
                yield mention

    def setting(self, variables: Collection[str]) -> Iterator[NameMention]:
        """Yield those that set one of some variables."""
        candidates = self.mentions.setting(variables, self.edited)
        return (mention for mention in candidates if _may_meet(self.edited, mention, self.deployed))


def may_mention(file: str, text: str, names: Collection[str]) -> bool:
    """Return whether a file may have one of some names, a filter for it, or a variable that overrides it.

    Pass the same frozen set of `names` for all files, so that they are indexed once.
    """
    if is_settings(file) and has_variable_cue(text):
        return True
    for name in _indexed(frozenset(names)).candidates(text):
        ends = [""] if is_settings(file) or WILDCARD.search(name) else "\"'`}"
        if any(max(WILDCARD.split(name), key=len).strip("./") + end in text for end in ends):
            return True
    return any(names_meet(match[0], name) for match in _FILTER.finditer(text) for name in names)


@lru_cache(maxsize=1)
def _indexed(names: frozenset[str]) -> NamesByWord:
    return NamesByWord(names)


def names_meet(first: str, second: str) -> bool:
    """Return whether two names or filters have a topic in common. Their signs show the protocol."""
    both = first + second
    if not WILDCARD.search(both):
        return first == second
    if "/" in both:
        return filters.SYNTAX.overlap(first, second)
    if ">" in both:
        return subjects.SYNTAX.overlap(first, second)
    return topics.may_meet([topics.words_of(first)], [topics.words_of(second)])


def _rename(old_name: str, edited: NameMention, nearby: _Nearby, bindings: _Nearby) -> OneSidedRename | None:
    if any(not mention.service.is_same(edited.service) for mention in nearby.meeting(edited.name)):
        return None
    old_bindings = [*bindings.meeting(old_name)]
    # A queue and its key often share a name. If no binding has the old one, its publishers reach nothing.
    may_lose_key = edited.cue.noun == "queue" and not old_bindings
    if any(bindings.meeting(edited.name)) and not may_lose_key:
        return None
    with_old = [mention for mention in nearby.meeting(old_name) if not _is_overridden(mention, nearby)]
    own = [mention for mention in with_old if mention.service.is_same(edited.service)]
    others = [mention for mention in with_old if mention not in own]
    others = [mention for mention in others if not (_may_supply(edited, mention) or _may_supply(mention, edited))]
    if edited.cue.direction:
        others = [mention for mention in others if mention.cue.direction != edited.cue.direction]
    if not (others or old_bindings):
        return None
    kept = max(others or old_bindings, key=partial(_evidence, edited))
    is_partial = any(mention.is_shown or not edited.is_shown for mention in own)
    return OneSidedRename(old_name, edited, kept, is_binding=not others, is_partial=is_partial)


def _evidence(edited: NameMention, kept: NameMention) -> tuple[bool, ...]:
    """Rank a mention by how well it shows the other side."""
    return _is_shown_route(edited, kept), bool(kept.cue.direction), kept.is_shown, not _is_shared(kept)


def _is_shown_route(edited: NameMention, kept: NameMention) -> bool:
    return edited.is_shown and kept.is_shown and {edited.cue.direction, kept.cue.direction} == {"reads", "writes"}


def _is_overridden(default: NameMention, nearby: _Nearby) -> bool:
    """Return whether a variable of a mention's own service, or a shared one, takes its place."""
    if default.is_shown or not default.overridden_by:
        return False
    for setting in nearby.setting(default.overridden_by):
        if setting != default:
            service = setting.service
            is_shared = not service.workloads if service.platform else _contains(service.folder, default.file)
            if is_shared or service.is_same(default.service):
                return True
    return False


def _may_supply(shared: NameMention, default: NameMention) -> bool:
    """Return whether a setting of no service, such as a chart's value, may take the place of a service's own."""
    return _is_shared(shared) and not _is_shared(default) and bool(default.overridden_by) and not default.is_shown


def _is_shared(mention: NameMention) -> bool:
    service, is_values = mention.service, posixpath.basename(mention.file).startswith("values")
    return is_settings(mention.file) and not service.workloads and (service.folder in ("", ".") or is_values)


def _may_meet(first: NameMention, second: NameMention, deployed: DeployedNames) -> bool:
    """Return whether two mentions may be about the same kind of object, at one broker, in one environment."""
    if {first.cue.noun, second.cue.noun} in ({"exchange", "queue"}, {"exchange", "routing_key"}):
        return False
    if _differ(first.cue.protocol, second.cue.protocol) or _differ(first.service.platform, second.service.platform):
        return False
    if are_apart(_environments(first.file), _environments(second.file)):
        return False
    if first.brokers and second.brokers:
        return not first.brokers.isdisjoint(second.brokers)
    stack, other_stack = nearest_folder(first.file, deployed.stacks), nearest_folder(second.file, deployed.stacks)
    return _contains(stack, second.file) or _contains(other_stack, first.file)


def _environments(file: str) -> frozenset[str]:
    """Return the environments in the path of a settings file. Code runs in all of them."""
    return environments_in(words_of(file) if is_settings(file) else ())


def _differ(first: str, second: str) -> bool:
    return bool(first and second) and first != second


def _contains(folder: str, file: str) -> bool:
    return folder == "." or file.startswith(f"{folder}/")


def _title(mention: NameMention) -> str:
    name = min(mention.service.workloads, default=mention.service.folder.strip("./") or mention.file)
    return phrase("rename-service", name=name)


class NamesByWord:
    """Some names, each under its rarest word. A filter, or a name without a word, is a candidate for any text."""

    def __init__(self, names: Collection[str]) -> None:
        counts = Counter(word for name in names for word in _WORD.findall(name))
        self._names: dict[str | None, list[str]] = defaultdict(list)
        for name in names:
            words = () if WILDCARD.search(name) else _WORD.findall(name)
            self._names[min(words, key=counts.__getitem__, default=_ANY)].append(name)

    def candidates(self, text: str) -> Iterator[str]:
        """Yield the names that a text may contain."""
        for word in (_ANY, *set(_WORD.findall(text))):
            yield from self._names.get(word, ())


def _built_folders(unit: Deployment, workspace: Workspace) -> Iterator[tuple[str, str]]:
    """Yield the id of each client that the repository builds, with its folder."""
    for package, project in projects_again([package for package, _ in unit.clients], workspace).items():
        for client, (_, container) in applications_of(package, project, workspace).items():
            if container and (build := container.built_from):
                yield client, built_folder(build.folder, build.dockerfile)


def _broker_id(unit: Deployment, network: Network, node: str) -> tuple[str, str]:
    """Identify a broker. A link may carry any name, so linked brokers count as one."""
    return unit.name, "" if any(network.all_links()) else node


def _bindings(unit: Deployment, opened: Opened, network: Network) -> Iterator[NameMention]:
    """Yield the exchange, the key and the destination of each binding."""
    for fact in facts_of(network):
        if isinstance(fact, NameRules) and (fact.ability.action, fact.ability.scope_noun) == (RECEIVE, "exchange"):
            ability, brokers = fact.ability, frozenset([_broker_id(unit, network, fact.ability.node)])
            for rule in fact.rules:
                file, span = real_location(opened, *rule.location)
                key = rule.pattern.removeprefix(ability.scope)[1:]
                for noun, name in (
                    ("exchange", ability.scope),
                    (ability.holder_noun, ability.holder),
                    ("routing_key", key),
                ):
                    if name.strip("#*."):
                        yield NameMention(name, file, span, Cue(noun, protocol="amqp"), brokers=brokers)
