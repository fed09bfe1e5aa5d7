"""MOM850: a change replaces a name in one service, another service keeps the old name, and none has the new one."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from functools import lru_cache, partial
from typing import Final, NamedTuple

from momlint.base.environments import are_apart, environments_in
from momlint.base.phrasing import phrase
from momlint.deployments.changes.renames.cues import has_variable_cue
from momlint.deployments.changes.renames.deployed import DeployedNames
from momlint.deployments.changes.renames.files import is_settings
from momlint.deployments.changes.renames.indexes import MentionIndex, NamesByWord
from momlint.deployments.changes.renames.mentions import WILDCARD, NameMention, Replacement
from momlint.deployments.changes.renames.services import nearest_folder
from momlint.findings import CheckedRequirement, Problem, Related
from momlint.findings.masking import MASK
from momlint.model.network import topics
from momlint.readers.checks.certainty import graded
from momlint.readers.products.applications.keys import words_of
from momlint.readers.products.mqtt import filters
from momlint.readers.products.nats import subjects

#: A text with a word and a wildcard.
_FILTER: Final = re.compile(r"(?<![\w./:+#*>-])(?:[\w./:-]++(?<=\w[./])[+#*>]|(?:/?[+#*][./])++\w)[\w./:+#*>-]*")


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
