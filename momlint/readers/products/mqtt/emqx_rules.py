"""Reads the rules of EMQX that send messages to a bridge or republish them.

`parse_sql` parses the SQL of a rule as far as it decides topics. The tokens and clauses follow EMQX's ``rulesql``.
`TopicReader` reads the blocks, filters and topic templates, which the bridges of EMQX and NanoMQ have too.

`republishing` models a rule that republishes the broker's own messages. EMQX marks a republished message with the
rule's id, and that rule does not republish it again. The next rule replaces the mark, so two rules can loop. A
split-horizon group for each rule has the same effect.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At, Token
from momlint.model.network.model import HERE, Filter, Route
from momlint.model.network.topics import MAX_FILTERS
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, ConfigScalar, Items, Map, Value
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.mqtt.bridges import FILTER_HELP, report_shared
from momlint.readers.products.mqtt.emqx_loop_prevention import feeds
from momlint.readers.products.mqtt.filters import SHARED, is_filter
from momlint.readers.products.mqtt.hocon_syntax import entry_at, is_off, is_set, last_entries, map_of, text_of, value_of
from momlint.readers.products.mqtt.samples import record_topic, with_samples
from momlint.readers.products.mqtt.server import server_of
from momlint.readers.products.settings import (
    NOT_MODELLED,
    refuse,
    widest_filter,
)
from momlint.readers.products.support import support_of
from momlint.readers.products.templates import has_block
from momlint.source.gaps import Effect
from momlint.source.placeholders import unknown_names

_CLIENT_EVENT: Final = re.compile(r"\$events/(?:client[_/](?:conn|disconn)|session[_/]|sys/)")
_OTHER_INPUT: Final = re.compile(r"\$(?:events|bridges|sources|SYS|delayed|share|queue)/")
_SOURCES: Final = ("$bridges/mqtt:", "$sources/mqtt:")
#: The text for a field that the rule does not select, in the topic of a bridge and of a ``republish`` action.
_MISSING_IN_BRIDGE, _MISSING_IN_REPUBLISH = "", "undefined"

#: EMQX fills these from each message. An upper-case name is a placeholder that a start script fills.
_MESSAGE_FIELD: Final = re.compile(r"\$\{(?![A-Z][A-Z0-9_]*\})")
#: EMQX removes this prefix and a delay from a topic, and publishes the message later.
DELAYED: Final = "$delayed/"

TOPIC: Final = "${topic}"
#: One token: ``-- a comment``, ``'text'``, ``"a/#"``, ``${name}``, a word, or any other single character.
_TOKEN: Final = re.compile(r"""--[^\n]*|(?:'[^']*')+|(?:"[^"]*")+|\$\{[^{}]*\}|[\w$@~]+|\S""")
_NAME: Final = re.compile(r'[A-Za-z][\w$@~]*|".*"', re.DOTALL)
_REFERENCE: Final = re.compile(r"\$\{\.?(\w+)\}")
#: The greatest nesting of ``concat`` and length of a value that are evaluated.
_MAX_DEPTH, _MAX_LENGTH = 20, 1_000


class TopicReader:
    """Reads topic settings, and reports each one that it cannot evaluate once."""

    def __init__(self, broker: BrokerBuilder, root: Map, context: ReaderContext) -> None:
        self.broker = broker
        self.root = root
        self.context = context
        self.reported: set[tuple[At, str]] = set()

    def as_map(self, entry: ConfigEntry | None) -> Map | None:
        """Return an entry's map. Report any other value, such as a substitution."""
        if entry is not None and not isinstance(entry.value, Map):
            self.skip(entry.key_at, phrase("not-a-map", key=entry.key[:80]), "write the map in place")
        return map_of(entry)

    def block(self, block: Map | None, *path: str) -> Map | None:
        """Return the map at a path."""
        for key in path:
            block = self.as_map(block.get(key)) if block else None
        return block

    def is_enabled(self, block: Map, key: str = "enable") -> bool:
        """Return whether a block is certainly enabled. An unread part of it could disable it."""
        value = text_of(block.get(key))
        if value is not None and self.broker.is_unknown(
            value.text, value.at, phrase("setting", key=key), effect=Effect.FILTER
        ):
            return self.context.widen and not block.partial
        return not block.partial and not is_off(block.get(key))

    def skip(self, at: At, message: str, help_: str = NOT_MODELLED) -> None:
        """Report an unchecked setting once."""
        if (at, message) not in self.reported:
            self.reported.add((at, message))
            self.broker.incomplete(at, message, help_)

    def entries_of(self, entry: ConfigEntry | None) -> Iterator[Value]:
        """Yield the items of a list, of a map with numbered keys, or of a comma-separated string."""
        if entry is None:
            return
        if isinstance(entry.value, Items):
            yield from entry.value.values
        elif isinstance(entry.value, Map):
            if entry.value.get("topic", "remote_topic", "local_topic") is not None:
                yield entry.value
                return
            for item in last_entries(entry.value):
                if item.key.isdigit():
                    yield item.value
                else:
                    self.skip(item.key_at, phrase("entry-not-read", key=item.key[:80]), "write the topics as a list")
        elif unknown_names(entry.value.text):
            self.broker.is_unknown(entry.value.text, entry.value.at, "topic list")
        else:
            value = entry.value
            column = value.at.column
            for part in value.text.split(","):
                bare = part.strip()
                start = column + len(part) - len(part.lstrip())
                column += len(part) + 1
                if bare:
                    item_at = value.at
                    if len(value.text) == item_at.end_column - item_at.column and item_at.line == item_at.end_line:
                        item_at = At(item_at.line, start, item_at.line, start + len(bare), item_at.text)
                    yield ConfigScalar(bare, value.quoted, item_at, value.variable)

    def topic_entry(self, value: Value, source: str, target: str, mount: Token | None) -> Iterator[Filter]:
        """Read an item of `forwards` or `subscription`: a filter, or a map with a local and a remote topic."""
        prefix = "" if mount is None else mount.text
        if (
            isinstance(value, ConfigScalar)
            and not value.quoted
            and self.broker.is_unknown(value.text, value.at, "topic list")
        ):
            return
        if isinstance(value, ConfigScalar):
            yield from self.passing(value.text, value.at, "", prefix)
            return
        if not isinstance(value, Map) or value.partial:
            self.skip(value.at, phrase("topic-entry-not-read"), "write a filter, or a map with `topic`")
            return
        source_topic = text_of(value.get(source)) or text_of(value.get("topic")) or text_of(value.get(target))
        if source_topic is None:
            refuse(self.broker, value.at, phrase("entry-without-topic"), 'write `topic = "a/#"`')
            return
        target_topic = text_of(value.get(target))
        entry_prefix, suffix = text_of(value.get("prefix")), text_of(value.get("suffix"))
        prefix += "" if entry_prefix is None else entry_prefix.text
        renamed = "" if target_topic is None or target_topic.text == source_topic.text else target_topic.text
        if suffix is not None and suffix.text:
            if _has_wildcard(renamed or source_topic.text) or _MESSAGE_FIELD.search(renamed or source_topic.text):
                self.skip(suffix.at, phrase("topic-suffix"))
                return
            renamed = (renamed or source_topic.text) + suffix.text
        if self.broker.kind == "nanomq" and (strip := _dropped_levels(source_topic.text, renamed)):
            yield from self.passing(f"{strip}+/#" if renamed == "#" else source_topic.text, value.at, strip, prefix)
            if renamed == "#" and prefix and (parent := strip[:-1]):  # Only the prefix remains of the parent topic.
                yield from self.passing(parent, value.at, parent, prefix)
        else:
            yield from self.renamed(source_topic, renamed, value.at, prefix)

    def mapped(self, source: ConfigEntry | None, target: ConfigEntry | None) -> Iterator[Filter]:
        """Read a source filter and the template for the topic at the other end."""
        source_topic, template = text_of(source), text_of(target)
        if source_topic is None or not source_topic.text:
            return
        yield from self.renamed(source_topic, "" if template is None else template.text, source_topic.at, "")

    def renamed(self, given: Token, template: str, at: At, prefix: str) -> Iterator[Filter]:
        """Yield a filter whose topics are renamed by a template, and then get a prefix."""
        head, topic_field, tail = template.partition(TOPIC)
        # An empty template keeps the topic. A template such as `site/${topic}` only adds a fixed prefix.
        if not template or (topic_field and not tail and not _MESSAGE_FIELD.search(head)):
            yield from self.passing(given.text, at, "", prefix + head)
        elif self.is_fixed(given.text, template):
            if _has_wildcard(given.text) or SHARED.match(given.text) or unknown_names(given.text):
                yield from self.passing(given.text, at, "", "", prefix + template)
            else:
                yield from self.passing(given.text, at, given.text, prefix + template)
        elif unknown_names(given.text):
            self.broker.is_unknown(given.text, at, "topic filter")
        else:
            self.skip(at, phrase("topic-template", template=template[:80]))

    def is_fixed(self, source: str, template: str) -> bool:
        """Return whether the broker publishes every topic that `source` selects as `template`."""
        if self.broker.kind == "nanomq" and SHARED.match(source):
            return False  # NanoMQ compares a received topic with the whole subscription, including its group.
        return not (_MESSAGE_FIELD.search(template) or _has_wildcard(template) or template.startswith(DELAYED))

    def passing(self, written: str, at: At, strip: str, add: str, to: str = "") -> Iterator[Filter]:
        """Yield the filter for the topic filter `written`, if it is known and valid.

        The bridge replaces the prefix `strip` with `add`. If `to` is set, it publishes every message to that topic.
        """
        topic = written
        if shared := SHARED.match(written):
            topic = written[shared.end() :]
            report_shared(self.broker, at, shared[1] or "$queue")
        is_unknown = self.broker.is_unknown
        effect = Effect.ROUTE if add or to else Effect.FILTER
        is_target_unknown = is_unknown(add, at, "topic prefix") or is_unknown(to, at, "target topic")
        if is_target_unknown or is_unknown(topic, at, "topic filter", effect=effect):
            if add or to or not self.context.widen:
                yield from (entry._replace(is_shared=bool(shared)) for entry in self.sampled(topic, at, strip, add, to))
                return
            topic = widest_filter(topic, "/", "#")
        if not is_filter(topic):
            refuse(self.broker, at, phrase("invalid-filter", pattern=written[:80]), FILTER_HELP)
            return
        if topic == add and strip == topic:
            strip = add = ""
        yield Filter(topic, strip, add, at, to=to, is_shared=bool(shared))

    def sampled(self, topic: str, at: At, strip: str, add: str, to: str) -> Iterator[Filter]:
        """Yield a filter with samples for its placeholders, if that filter is valid."""
        filter_ = with_samples(self.broker, topic, at)
        if is_filter(filter_) and not has_block(topic + add + to):
            record_topic(self.broker, at, topic, [""])
            before_level = not strip and not topic.startswith("/")
            add = with_samples(self.broker, add, at, before_level=before_level)
            yield Filter(filter_, strip, add, at, to=with_samples(self.broker, to, at))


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


class RuleStatement(NamedTuple):
    """A rule's SQL.

    `fields` holds the value of each selected field as a topic template, or None if it depends on more than the topic.
    """

    topics: tuple[str, ...]
    fields: Mapping[str, str | None]
    has_condition: bool
    is_loop: bool

    def lacks_topic(self, template: str) -> bool:
        """Return whether an action's topic template refers to ``topic``, although the rule does not select it."""
        return "topic" in _REFERENCE.findall(template) and "topic" not in self.fields

    def applied(self, template: str, missing: str) -> str | None:
        """Return a template in terms of the message's own topic, or None if ``topic`` has an unknown value.

        `missing` replaces a ``topic`` that is not selected. Other fields without a known value stay as they are.
        """
        if "topic" in _REFERENCE.findall(template) and self.fields.get("topic", missing) is None:
            return None
        values = {"topic": missing, **self.fields}

        def value(reference: re.Match[str]) -> str:
            known = values.get(reference[1])
            return reference[0] if known is None else known

        return _REFERENCE.sub(value, template)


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


def _has_other_input(rule: EmqxRule) -> bool:
    """Return whether more than published messages and client events can trigger a rule."""
    return any(_OTHER_INPUT.match(topic.text) and not _CLIENT_EVENT.match(topic.text) for topic in rule.topics)


def _republishes(action: Value) -> bool:
    function = text_of(action.get("function")) if isinstance(action, Map) else None
    return function is not None and function.text == "republish"


def _has_wildcard(text: str) -> bool:
    return "+" in text or "#" in text


def _dropped_levels(source: str, target: str) -> str:
    """Return the literal prefix that NanoMQ removes if a wildcard target is the end of the source filter."""
    if not _has_wildcard(target) or unknown_names(source) or SHARED.match(source):
        return ""
    head, matched, tail = source.partition(target)
    return head if matched and not tail and head.endswith("/") and "+" not in head else ""


def parse_sql(text: str) -> RuleStatement:
    """Parse a statement. It has no topics if they cannot be found."""
    tokens = [token for token in _TOKEN.findall(text) if not token.startswith("--")]
    tokens = tokens[:-1] if tokens[-1:] == [";"] else tokens
    words = [token.upper() for token in tokens]
    start = words.index("FROM") if "FROM" in words else len(words)
    end = words.index("WHERE", start) if "WHERE" in words[start:] else len(words)
    sources = [*_split(tokens[start + 1 : end], ",")]
    is_known = all(len(source) == 1 and (_NAME.fullmatch(source[0]) or source[0][0] == "'") for source in sources)
    topics = tuple(source[0].strip("\"'") for source in sources) if is_known else ()
    return RuleStatement(topics, _fields(tokens[1:start]), end < len(words), words[:1] == ["FOREACH"])


def _split(tokens: Sequence[str], separator: str) -> Iterator[Sequence[str]]:
    """Yield the parts between the separators that are outside brackets."""
    depth = start = 0
    for position, token in enumerate(tokens):
        if token in ("(", "["):
            depth += 1
        elif token in (")", "]"):
            depth -= 1
        if token == separator and depth == 0:
            yield tokens[start:position]
            start = position + 1
    yield tokens[start:]


def _fields(tokens: Sequence[str]) -> dict[str, str | None]:
    """Evaluate the selection. A field sees the earlier ones, and replaces one with the same name."""
    fields: dict[str, str | None] = {}
    for field in _split(tokens, ","):
        if [*field] == ["*"]:
            fields["topic"] = TOPIC
        elif any(token.startswith("${") for token in field):
            fields["topic"] = None  # A placeholder may stand for any field.
        elif field and _NAME.fullmatch(field[-1]) and field[-2:-1] != ["."]:
            has_as = len(field) > 1 and field[-2].upper() == "AS"
            expression = field[:-2] if has_as else (field[:-1] or field)
            fields[field[-1].strip('"')] = _value(expression, {"topic": TOPIC, **fields}, 0)
    return fields


def _value(tokens: Sequence[str], fields: Mapping[str, str | None], depth: int) -> str | None:
    """Evaluate a string, a field, or a concatenation of these."""
    if len(tokens) == 1:
        return tokens[0].strip("'") if tokens[0].startswith("'") else fields.get(tokens[0].strip('"'))
    parts = [*_split(tokens, "+")]
    if len(parts) == 1:
        if [*tokens[:2], *tokens[-1:]] != ["concat", "(", ")"]:
            return None
        parts = [*_split(tokens[2:-1], ",")]
    if depth >= _MAX_DEPTH:
        return None
    values = [_value(part, fields, depth + 1) for part in parts]
    text = "".join(filter(None, values))
    return None if None in values or len(text) > _MAX_LENGTH else text


def republishing(id_: str, at: At, filters: Iterable[Filter], group: str | None) -> Route:
    """Return a route from a broker to itself. No route of `group` forwards its messages. Linking sets its end."""
    return Route(
        id_,
        at,
        outward=True,
        filters=tuple(filters),
        remote=HERE,
        republishes=True,
        forgets=True,
        connection=group,
        echoes=group is None,
        unmodelled="is a rule that republishes messages",
        removable=False,
    )


def with_direct_dispatch(routes: list[Route], direct: Mapping[At, ConfigEntry]) -> list[Route]:
    """Put the rules whose messages ``direct_dispatch`` hides from each other into one group, if that is exact.

    `direct` holds the settings by the location of their route.
    """
    hidden = {route.id for route in routes if value_of(direct.get(route.at)) == "true"}
    if not hidden or len(routes) > MAX_FILTERS:
        return routes
    # The rules that each route's messages can trigger. A route's `connection` identifies its rule.
    fed = {route.id: {other.connection for other in routes if feeds(route, other)} for route in routes}
    rules: set[str | None] = set()
    for route in routes:
        if route.id in hidden and fed[route.id] - {route.connection}:
            rules |= fed[route.id] | {route.connection}
    grouped = []
    for route in routes:
        if route.connection not in rules:
            grouped.append(route)
            continue
        echoes = route.id not in hidden and bool(fed[route.id] & rules - {route.connection})
        if echoes and route.connection in fed[route.id]:
            return routes  # The group cannot both stop this rule and let the others see its messages.
        grouped.append(route._replace(connection="rules", echoes=echoes))
    return grouped
