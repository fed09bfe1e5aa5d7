"""Reads the rules of EMQX that send messages to a bridge or republish them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Filter, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, ConfigScalar, Items, Map, Value
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.mqtt.emqx_republishing import republishing
from momlint.readers.products.mqtt.emqx_sql import RuleStatement, parse_sql
from momlint.readers.products.mqtt.emqx_topics import DELAYED, TopicReader
from momlint.readers.products.mqtt.hocon_values import entry_at, is_set, last_entries, map_of, text_of
from momlint.readers.products.mqtt.server import server_of
from momlint.readers.products.settings import (
    NOT_MODELLED,
)
from momlint.readers.products.support import support_of
from momlint.source.gaps import Effect

_CLIENT_EVENT: Final = re.compile(r"\$events/(?:client[_/](?:conn|disconn)|session[_/]|sys/)")
_OTHER_INPUT: Final = re.compile(r"\$(?:events|bridges|sources|SYS|delayed|share|queue)/")
_SOURCES: Final = ("$bridges/mqtt:", "$sources/mqtt:")
#: The text for a field that the rule does not select, in the topic of a bridge and of a ``republish`` action.
_MISSING_IN_BRIDGE, _MISSING_IN_REPUBLISH = "", "undefined"


class EmqxRule(NamedTuple):
    """An enabled rule that publishes MQTT messages. `topics` are those of its ``FROM`` clause."""

    name: str
    sql: Token
    topics: list[Token]
    actions: list[Value]
    statement: RuleStatement

    def actions_to(self, name: str) -> list[ConfigScalar]:
        """Return the actions that send to the bridge or action `name`."""
        return [action for action in self.actions if isinstance(action, ConfigScalar) and action.text == f"mqtt:{name}"]


class RuleReader(TopicReader):
    """Finds the topics that rules send to a bridge and receive from it."""

    def __init__(self, broker: BrokerBuilder, root: Map, context: ReaderContext) -> None:
        super().__init__(broker, root, context)
        #: The ``direct_dispatch`` settings, by the location of the filter that they apply to.
        self.direct: dict[At, ConfigEntry] = {}
        self.rules = list(self.read_rules())

    def read_rules(self) -> Iterator[EmqxRule]:
        """Yield the rules that may forward a message."""
        for entry in last_entries(self.block(map_of(self.root.get("rule_engine")), "rules")):
            rule = self.as_map(entry)
            if rule is None or not self.is_enabled(rule):
                continue
            sql, actions = text_of(rule.get("sql")), rule.get("actions")
            if sql is None or actions is None:
                continue
            statement = parse_sql(sql.text)
            names = [Token(topic, sql.at) for topic in statement.topics]
            values: list[Value] = list(actions.value.values) if isinstance(actions.value, Items) else [actions.value]
            texts = [value.text for value in values if isinstance(value, ConfigScalar)]
            self.broker.is_unknown(" ".join(texts), actions.at, "rule action")
            if not any(map(_republishes, values)) and not any(value.lower().startswith("mqtt:") for value in texts):
                continue
            if names and all(_CLIENT_EVENT.match(value.text) for value in names):
                continue  # No message triggers this rule, so it is an ordinary publisher.
            if not names or statement.is_loop:
                self.skip(sql.at, phrase("rule-topics-unknown"))
                continue
            self.check_condition(sql, statement)
            yield EmqxRule(entry.key, sql, names, values, statement)

    def check_condition(self, sql: Token, statement: RuleStatement) -> None:
        """Report a ``WHERE`` clause."""
        if statement.has_condition:
            message = phrase("where-clause")
            self.broker.incomplete(sql.at, message, NOT_MODELLED, effect=Effect.FILTER)
            server_of(self.broker).conditional.add(sql.at)

    def template(self, rule: EmqxRule, target: ConfigEntry | None, missing: str) -> str | None:
        """Return an action's topic template with the rule's fields filled in, or None if it gives no known topic."""
        target_topic = text_of(target)
        if target_topic is None or not target_topic.text:
            return ""
        if rule.statement.lacks_topic(target_topic.text) and (rule.sql.at, target_topic.text) not in self.reported:
            self.reported.add((rule.sql.at, target_topic.text))
            message = phrase("topic-not-selected", template=target_topic.text[:80])
            related = (self.broker.related(target_topic.at, "the action's topic"),)
            self.broker.report("MOM811", rule.sql.at, message, "add `topic` to the selected fields", related=related)
        template = rule.statement.applied(target_topic.text, missing)
        if template is None:
            self.skip(rule.sql.at, phrase("rule-topics-unknown"))
        return template or None

    def check_rules(self) -> None:
        """Report rules that use a bridge from outside the configuration."""
        sections = (entry_at(self.root, section, "mqtt") for section in ("bridges", "actions", "sources"))
        declared = [entry.key for section in sections for entry in last_entries(map_of(section))]
        for _, _, names, actions, _ in self.rules:
            used = [Token(word.text, word.at) for word in actions if isinstance(word, ConfigScalar)]
            for word in [*used, *names]:
                name = word.text.partition(":")[2]
                if word.text.startswith(("mqtt:", *_SOURCES)) and name != "*" and name not in declared:
                    self.report_undeclared(word, [other for other in declared if other.lower() == name.lower()])

    def report_undeclared(self, reference: Token, in_other_case: list[str]) -> None:
        """Report a rule's reference to a bridge that the files lack. `in_other_case` holds the names like it."""
        if not in_other_case:
            message = phrase("undeclared-action", name=reference.text[:80])
            self.skip(reference.at, message, "add the `cluster.hocon` that declares it")
            return
        meant = in_other_case[0][:80]
        message = phrase("bridge-name-in-other-case", name=reference.text[:80], meant=meant)
        advice = f"write `{meant}`; EMQX converts the names in environment variables to lower case"
        self.broker.report("MOM808", reference.at, message, advice, label="unknown bridge")

    def from_rules(self, name: str, target: ConfigEntry | None) -> Iterator[Filter]:
        """Yield the topics that rules send to a bridge or action."""
        for rule in self.rules:
            if not rule.actions_to(name):
                continue
            template = self.template(rule, target, _MISSING_IN_BRIDGE)
            for topic in rule.topics:
                if topic.text.startswith("$"):
                    self.skip(topic.at, phrase("event-topic", topic=topic.text[:80]))
                elif template is not None:
                    yield from self.renamed(topic, template, topic.at, "")

    def republished(self, name: str, source: ConfigEntry | None) -> Iterator[Filter]:
        """Yield the topics that a bridge or source receives and that rules republish locally."""
        source_topic = text_of(source)
        if source_topic is None:
            return
        is_first = True
        sources = {"$bridges/mqtt:*", f"$bridges/mqtt:{name}", f"$sources/mqtt:{name}"}
        for rule in self.rules:
            if not any(topic.text in sources for topic in rule.topics):
                continue
            for action in rule.actions:
                if not isinstance(action, Map) or not _republishes(action):
                    continue
                at = source_topic.at if is_first else action.at
                is_first = False
                self.record_action(action, rule.sql.at, at)
                template = self.template(rule, entry_at(action, "args", "topic"), _MISSING_IN_REPUBLISH)
                if template is not None:
                    yield from self.renamed(source_topic, template, at, "")

    def local_routes(self) -> Iterator[Route]:
        """Yield a route for each action that republishes the broker's own messages."""
        for rule in self.rules:
            name, sql, names, actions, _ = rule
            republishes = [action for action in actions if isinstance(action, Map) and _republishes(action)]
            topics = [
                topic for topic in names if not topic.text.startswith(_SOURCES) and not _CLIENT_EVENT.match(topic.text)
            ]
            if not topics:
                continue
            for number, action in enumerate(republishes, 1):
                template = self.template(rule, entry_at(action, "args", "topic"), _MISSING_IN_REPUBLISH)
                if template is None:
                    continue
                if template and not template.startswith(DELAYED) and not _has_other_input(rule):
                    self.record_action(action, sql.at, action.at)
                    filters = [entry for topic in topics for entry in self.renamed(topic, template, action.at, "")]
                    id_ = f"rules.{name}" if number == 1 else f"rules.{name} #{number}"
                    yield republishing(id_, action.at, filters, f"rules.{name}")
                else:
                    self.skip(sql.at, phrase("republishing-rule"))

    def record_action(self, action: Map, sql: At, at: At) -> None:
        """Record the conditions of a ``republish`` action for the filters at `at`."""
        if (direct := entry_at(action, "args", "direct_dispatch")) and is_set(direct):
            if self.context.version.at_least(5, 8):
                self.direct[at] = direct
            else:
                assumed = self.context.version.assumed("EMQX", support_of("emqx").current)
                self.skip(direct.at, phrase("direct-dispatch-too-new", assumed=assumed), "upgrade EMQX, or remove it")
        if sql in server_of(self.broker).conditional:
            server_of(self.broker).conditional.add(at)


def _has_other_input(rule: EmqxRule) -> bool:
    """Return whether more than published messages and client events can trigger a rule."""
    return any(_OTHER_INPUT.match(topic.text) and not _CLIENT_EVENT.match(topic.text) for topic in rule.topics)


def _republishes(action: Value) -> bool:
    function = text_of(action.get("function")) if isinstance(action, Map) else None
    return function is not None and function.text == "republish"
