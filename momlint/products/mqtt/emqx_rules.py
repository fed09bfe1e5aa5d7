"""Reads the rules of EMQX that send messages to a bridge or republish them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.network.locations import At, Token
from momlint.network.model import Filter
from momlint.products.builder import BrokerBuilder
from momlint.products.config_tree import Entry, Items, Map, Scalar, Value
from momlint.products.context import Context
from momlint.products.mqtt.emqx_topics import TopicReader
from momlint.products.mqtt.hocon_values import entry_at, is_set, last_entries, map_of, text_of
from momlint.products.mqtt.server import server_of
from momlint.products.settings import (
    NOT_MODELLED,
)
from momlint.source.gaps import Effect

_FROM: Final = re.compile(r"\bFROM\b(.*?)(?:\bWHERE\b|$)", re.IGNORECASE | re.DOTALL)
_QUOTED: Final = re.compile(r"\"([^\"]*)\"|'([^']*)'")
_CLIENT_EVENT: Final = re.compile(r"\$events/(?:client[_/](?:conn|disconn)|session[_/]|sys/)")
_SOURCES: Final = ("$bridges/mqtt:", "$sources/mqtt:")


def selected_topics(sql: Token) -> list[Token]:
    """Return the topics in the ``FROM`` clause of a rule."""
    found = _FROM.search(sql.text)
    return [Token(one[1] or one[2] or "", sql.at) for one in _QUOTED.finditer(found[1])] if found else []


class RuleReader(TopicReader):
    """Finds the topics that rules send to a bridge and receive from it."""

    def __init__(self, broker: BrokerBuilder, root: Map, context: Context) -> None:
        super().__init__(broker, root, context)
        #: The ``direct_dispatch`` settings, by the location of the filter that they apply to.
        self.direct: dict[At, Entry] = {}
        self.rules = list(self.read_rules())

    def read_rules(self) -> Iterator[tuple[list[Token], list[Value]]]:
        """Yield the ``FROM`` topics and the actions of each enabled rule that publishes MQTT messages."""
        for entry in last_entries(self.block(map_of(self.root.get("rule_engine")), "rules")):
            rule = self.as_map(entry)
            if rule is None or not self.is_enabled(rule):
                continue
            sql, actions = text_of(rule.get("sql")), rule.get("actions")
            if sql is None or actions is None:
                continue
            names = selected_topics(sql)
            values: list[Value] = list(actions.value.values) if isinstance(actions.value, Items) else [actions.value]
            texts = [one.text for one in values if isinstance(one, Scalar)]
            self.broker.is_unknown(" ".join(texts), actions.at, "rule action")
            if not any(map(_republishes, values)) and not any(one.lower().startswith("mqtt:") for one in texts):
                continue
            if names and all(_CLIENT_EVENT.match(one.text) for one in names):
                continue  # No message triggers this rule, so it is an ordinary publisher.
            if not names or re.search(r"\bas\s+topic\b|\bFOREACH\b", sql.text, re.IGNORECASE):
                self.skip(sql.at, "the topics of this rule cannot be derived from its SQL")
                continue
            self.check_condition(sql)
            yield names, values

    def check_condition(self, sql: Token) -> None:
        """Report a ``WHERE`` clause."""
        if re.search(r"\bWHERE\b", sql.text, re.IGNORECASE):
            message = "the rule's `WHERE` clause is not evaluated; momlint assumes that every message matches"
            self.broker.incomplete(sql.at, message, NOT_MODELLED, effect=Effect.FILTER)
            server_of(self.broker).conditional.add(sql.at)

    def check_rules(self) -> None:
        """Report rules that republish local messages, or that use a bridge from outside the configuration."""
        for names, actions in self.rules:
            for name in names:
                if any(map(_republishes, actions)) and not name.text.startswith(_SOURCES):
                    self.skip(name.at, "a rule that republishes local messages is not modelled")
            used = [Token(one.text, one.at) for one in actions if isinstance(one, Scalar)]
            for one in [*used, *names]:
                key = one.text.partition(":")[2].lower()
                declared = any(
                    entry_at(self.root, section, "mqtt", key) for section in ("bridges", "actions", "sources")
                )
                if one.text.startswith(("mqtt:", *_SOURCES)) and not declared and key != "*":
                    message = f"`{one.text[:80]}` is not declared in this configuration"
                    self.skip(one.at, message, "add the `cluster.hocon` that declares it")

    def from_rules(self, name: str, target: Entry | None) -> Iterator[Filter]:
        """Yield the topics that rules send to a bridge or action."""
        for names, actions in self.rules:
            if not any(isinstance(one, Scalar) and one.text.lower() == f"mqtt:{name}".lower() for one in actions):
                continue
            for topic in names:
                if topic.text.startswith("$"):
                    self.skip(topic.at, f"messages from `{topic.text[:80]}` are not modelled")
                    continue
                template = text_of(target)
                yield from self.renamed(topic, "" if template is None else template.text, topic.at, "")

    def republished(self, name: str, source: Entry | None) -> Iterator[Filter]:
        """Yield the topics that a bridge or source receives and that rules republish locally."""
        given = text_of(source)
        if given is None:
            return
        is_first = True
        sources = {"$bridges/mqtt:*", f"$bridges/mqtt:{name}".lower(), f"$sources/mqtt:{name}".lower()}
        for names, actions in self.rules:
            if not any(one.text.lower() in sources for one in names):
                continue
            for action in actions:
                if not isinstance(action, Map) or not _republishes(action):
                    continue
                at, is_first = given.at if is_first else action.at, False
                if (direct := entry_at(action, "args", "direct_dispatch")) and is_set(direct):
                    self.direct[at] = direct
                if names[0].at in server_of(self.broker).conditional:
                    server_of(self.broker).conditional.add(at)
                template = text_of(entry_at(action, "args", "topic"))
                yield from self.renamed(given, "" if template is None else template.text, at, "")


def _republishes(action: Value) -> bool:
    function = text_of(action.get("function")) if isinstance(action, Map) else None
    return function is not None and function.text == "republish"
