"""Reports the duplicates that virtual topics and composite destinations cause in a network.

Both kinds of virtual destination are a `Forward`. `momlint.readers.products.activemq.virtual_copies` follows a message
through them.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from momlint.base.phrasing import phrase
from momlint.model.network.model import NodeId
from momlint.model.network.topics import TooMany, Words, meet
from momlint.readers.products.activemq.model import Bridge, Forward, ForwardTarget, common_name, pattern_of, settings_of
from momlint.readers.products.activemq.virtual_copies import CopyTracer, MessageCopy
from momlint.readers.products.linker import Linker
from momlint.readers.products.xml_values import DECLARE_LINKS


def check_forwards(bridges: Sequence[Bridge], restricted: Collection[NodeId], linker: Linker) -> None:
    """Report MOM804 for a duplicate, and MOM816 for a virtual destination whose effect is undecided.

    Permissions may block a bridge at the `restricted` brokers.
    """
    brokers = linker.by_id
    linked = dict.fromkeys(end for bridge in bridges for end in (bridge.source, bridge.target) if end.broker)
    forwards = {
        end: [forward for forward in settings_of(brokers[end.broker]).forwards if forward.node == end.key]
        for end in linked
    }
    if not _uses_built_in([forward for group in forwards.values() for forward in group], bridges, linker):
        forwards = {end: [forward for forward in group if not forward.is_built_in] for end, group in forwards.items()}
    if not any(forwards.values()):
        return
    checker = _Checker(forwards, bridges, restricted, linker)
    located = [(end, forward) for end, group in forwards.items() for forward in group]
    for node, forward in located:
        if not forward.is_exact:
            checker.undecided(node, forward, "use literal names, and a prefix and postfix of whole words")
            continue
        try:
            checker.check(forward)
            touching = [bridge for bridge in bridges if node in (bridge.source, bridge.target)]
            if _changes_declared_delivery(forward, touching, linker):
                checker.undecided(node, forward, DECLARE_LINKS)
        except TooMany:
            checker.undecided(node, forward, "make sure that no destination forwards to itself, or lower the TTLs")


def _uses_built_in(forwards: Sequence[Forward], bridges: Sequence[Bridge], linker: Linker) -> bool:
    """Return whether the deployment names ``VirtualTopic.>``. Most brokers have it and never use it."""
    names = [name for bridge in bridges for kind in ("topic", "queue") for name in bridge.included(kind)]
    names += (target.name for forward in forwards if not forward.is_built_in for target in forward.targets)
    names += (forward.name for forward in forwards if not forward.is_built_in)
    names += (pattern_of(queue.name) for queue in linker.manifest.queues)
    return any("VirtualTopic" in words for words in names)


class _Checker:
    """Traces a message through each virtual destination, and reports the copies that meet again."""

    def __init__(
        self,
        forwards: Mapping[NodeId, Sequence[Forward]],
        bridges: Sequence[Bridge],
        restricted: Collection[NodeId],
        linker: Linker,
    ) -> None:
        self.brokers, self.linker, self.restricted = linker.by_id, linker, restricted
        self.origins = dict.fromkeys([*forwards, *(bridge.source for bridge in bridges)])
        subscribed = {
            end: [*map(pattern_of, linker.peers.subscribed(self.brokers[end.broker], end.key))] for end in forwards
        }
        exact = {end: [forward for forward in group if forward.is_exact] for end, group in forwards.items()}
        self.copies = CopyTracer(exact, bridges, {end: group for end, group in subscribed.items() if group})
        self.checked: set[tuple[object, ...]] = set()
        self.reported: set[tuple[str, Words]] = set()

    def undecided(self, node: NodeId, forward: Forward, help_: str) -> None:
        feature = "virtual topics" if forward.affixes else "composite destinations"
        self.brokers[node.broker].incomplete(forward.at, phrase("feature-not-checked", what=feature), help_)

    def check(self, forward: Forward) -> None:
        """Publish the names of a virtual destination at every broker, and report the first duplicate."""
        if (key := (forward.kind, forward.name, forward.affixes)) in self.checked:
            return
        self.checked.add(key)
        possible = None
        for name in self.copies.names.sources(forward):
            for origin in self.origins:
                for pair in self.copies.duplicates(origin, forward.kind, name):
                    if all(map(self._is_certain, pair)):
                        self._report(name, *pair)
                        return
                    possible = possible or pair
        if possible:
            help_ = f"check that selectors, permissions or consumers prevent a duplicate on `{_text(possible[0].name)}`"
            self.undecided(*(possible[0].forwards + possible[1].forwards)[-1], help_)

    def _is_certain(self, copy: MessageCopy) -> bool:
        queues = self.linker.manifest.queues
        if copy.kind == "queue" and queues and all(len(queue.consumers) < 2 for queue in queues):
            return False
        return not copy.has_selector and not any(node in self.restricted for node in copy.path)

    def _report(self, source: Words, first: MessageCopy, second: MessageCopy) -> None:
        *others, (node, forward) = dict.fromkeys(first.forwards + second.forwards)
        if (forward.kind, forward.name) in self.reported:
            return
        self.reported.add((forward.kind, forward.name))
        if len(first.path) == 1:
            help_ = "change the virtual destinations so that only one of them leads to this destination"
        elif forward.affixes:
            help_ = (
                "the connectors forward both the virtual topic and its queues, so a remote subscriber to the topic "
                'causes a second copy; declare all of its queues on every broker, forward them, and set `local="true"` '
                "on each `virtualTopic`"
            )
        else:
            help_ = "let the connectors forward either the composite destination or its targets, but not both"
        self.brokers[node.broker].report(
            "MOM804",
            forward.at,
            self._message(source, first, second),
            help_,
            label="the built-in virtual topic makes a copy" if forward.is_built_in else "makes a copy",
            related=tuple(self.brokers[id_].related(other.at, "also makes a copy") for (id_, _), other in others),
        )

    def _message(self, source: Words, first: MessageCopy, second: MessageCopy) -> str:
        brokers = (first.path[0], first.path[-1], first.origin, second.origin)
        start, end, first_origin, second_origin = (
            self.linker.peers.name(id_, key) if id_ else key for id_, key in brokers
        )
        name, sent = _text(first.name), phrase("sent-message", source=_text(source), start=start)
        if first.kind == "queue":
            return phrase("shared-queue-duplicate", name=name, first=first_origin, second=second_origin, sent=sent)
        return phrase("virtual-duplicate", name=name, end=end, sent=sent)


def _text(name: Words) -> str:
    return ".".join(name)[:80]


def _changes_declared_delivery(forward: Forward, bridges: Sequence[Bridge], linker: Linker) -> bool:
    """Return whether a forward feeds or takes a destination that a manifest may declare. `bridges` touch its broker."""
    if forward.is_built_in or not (linker.manifest.declares_interest or linker.manifest.queues):
        return False
    kind = forward.kind
    targets = [ForwardTarget("queue", forward.queues(forward.name))] if forward.affixes else [*forward.targets]
    taken = [] if forward.keeps and not forward.is_fallback else [ForwardTarget(kind, forward.name)]
    if linker.manifest.declares_interest and any(target.kind == "topic" for target in (*targets, *taken)):
        return True
    # A target queue gains another route only if the source crosses the network.
    if not forward.is_local and any(
        common_name([forward.name], bridge.included(kind), bridge.excluded(kind)) for bridge in bridges
    ):
        taken += targets
    return meet(
        (target.name for target in taken if target.kind == "queue"),
        [pattern_of(queue.name) for queue in linker.manifest.queues],
    )
