"""Splits topics into tokens, and compiles the filters of each syntax into automata over those tokens.

A token is normally one level of a topic, such as ``b`` in ``a/b/c``. A `Language` compiles the MQTT filter ``a/+/#``
into a `Pattern` with the items ``is "a"``, ``any`` and ``rest``.

If a prefix ends inside a level, a link can change part of that level. Each character is then a token, the separators
become items too, and the language is called *glued*.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import lru_cache
from itertools import pairwise
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.base.regex import ALPHABET, PRINTABLE, expression_in
from momlint.model.facts.syntaxes import SYNTAXES, Syntax, has_wildcards
from momlint.model.topology.resolved import LinkFilter, Topology

#: Among character tokens, this stands for a separator character that is part of a level, like the slash in AMQP's
#: ``a/b.c`` in an MQTT topology.
_WITHIN_LEVEL: Final = "\ue000"
#: The levels that are a wildcard in any other syntax.
_WILDCARDS: Final = frozenset("+#*>")

Tokens: TypeAlias = tuple[str, ...]
#: A *floating* filter has a literal after a wildcard, as ``+/error`` has. All combinations of this many can be listed.
FEW_FLOATING = 8
#: The most compiled filters that a cache keeps. A check reads all of them in turn, so a smaller cache would not help.
MAX_PATTERNS = 500_000

#: The initial positions of a pattern that cannot skip its first item.
_AT_FIRST_ITEM = frozenset({0})


class Item(NamedTuple):
    """One element of a compiled filter. `kind` says what it matches.

    - ``is``: exactly `token`.
    - ``any``: any one token.
    - ``letter``: one character other than the separator.
    - ``word``: any number of such characters.
    - ``rest``: any number of tokens.
    - ``maybe``: nothing, but the next `skip` items become optional.
    - ``table``: one of the characters in `moves`, which gives the next position for each.

    With `first`, the item rejects a token that starts with ``$``, as a leading MQTT wildcard does.
    """

    kind: Literal["is", "any", "letter", "word", "rest", "maybe", "table"]
    token: str = ""
    first: bool = False
    skip: int = 0
    moves: tuple[tuple[str, int], ...] = ()


_GLOB_WILDCARDS: Final = {"*": Item("rest"), "?": Item("any")}


class Language:
    """Parses the topics and filters of a topology.

    With `glued`, tokens are characters instead of levels. This is needed for prefixes that end inside a level, and
    always for Kafka. With `dollars`, topics that start with ``$`` are distinguished from other topics.
    """

    #: The characters that a regular expression may distinguish.
    letters = ALPHABET

    def __init__(self, syntax: Syntax, *, glued: bool = False, dollars: bool = False) -> None:
        self.syntax: Syntax = syntax
        self.dollars = dollars
        self.facts = SYNTAXES[syntax]
        self.separator = self.facts.separator
        self.glued = glued or not self.facts.has_levels
        self.has_empty_levels = self.facts.has_empty_levels

    def tokens(self, topic: str, syntax: Syntax | None = None) -> Tokens:
        """Split a topic or prefix into tokens.

        `syntax` overrides the topology's syntax. The same levels denote the same topic in every syntax. A Kafka name
        has no levels, and denotes the topic that the topology's syntax spells in the same way.
        """
        separator = self.separator if syntax is None or not SYNTAXES[syntax].has_levels else SYNTAXES[syntax].separator
        if not self.glued:
            return tuple(topic.split(separator))
        if separator != self.separator:
            topic = topic.replace(self.separator, _WITHIN_LEVEL).replace(separator, self.separator)
        return tuple(topic)

    def prefix(self, text: str, syntax: Syntax | None = None) -> Tokens:
        """Split a prefix into tokens. Raises `ValueError` if tokens are levels and the prefix ends inside one."""
        if not text:
            return ()
        separator = self.separator if syntax is None else SYNTAXES[syntax].separator
        if self.glued:
            return self.tokens(text, syntax)
        if not text.endswith(separator):
            raise ValueError(f"prefix {text} ends inside a topic level")
        return tuple(text.split(separator)[:-1])

    def text(self, tokens: Tokens) -> str:
        """Join tokens into a topic name."""
        return "".join(tokens).replace(_WITHIN_LEVEL, self.separator) if self.glued else self.separator.join(tokens)

    def filter(self, text: str, syntax: Syntax | None = None) -> Pattern:
        """Compile a filter into a pattern. `syntax` overrides the topology's syntax."""
        return _pattern(syntax or self.syntax, self.separator, self.glued, self.has_empty_levels, text)

    def published(self, prefix: str, text: str) -> str:
        """Put a broker's `prefix` before a publisher's filter: ``site/`` and ``a/#`` give ``site/a/#``.

        ``site/#`` also matches ``site``, but a client that publishes ``#`` cannot send that topic.
        """
        if text == self.facts.rest and prefix.endswith(self.separator):
            text = self.facts.below_parent
        return prefix + text

    def publication(self, prefix: str, text: str) -> Pattern:
        """Compile a publisher's filter, with the `prefix` of its broker before it.

        ``site/+`` matches ``site/$SYS``, but a client that publishes ``+`` does not send ``$SYS``.
        """
        facts = self.facts
        if facts.has_dollar_topics and prefix.endswith(self.separator) and facts.split(text)[0] in facts.wildcards:
            return _with_prefix(self.prefix(prefix), self.filter(facts.below_parent if text == facts.rest else text))
        return self.filter(self.published(prefix, text))

    def topic(self, text: str) -> Pattern:
        """Return the pattern that matches only the topic `text`."""
        return exactly(self.tokens(text))


class SearchLanguage(Language):
    """Its filters are regular expressions that may match any part of a name, as in RabbitMQ's permissions."""

    letters = PRINTABLE

    def __init__(self) -> None:
        super().__init__("kafka")
        self._patterns: dict[str, Pattern] = {}

    def filter(self, text: str, syntax: Syntax | None = None) -> Pattern:
        """Compile a regular expression. Raise `Malformed` or `Unsupported`."""
        if text not in self._patterns:
            self._patterns[text] = _regular_expression(text, searches=True)
        return self._patterns[text]


@lru_cache(maxsize=MAX_PATTERNS)
def _pattern(syntax: Syntax, separator: str, glued: bool, has_empty_levels: bool, text: str) -> Pattern:
    """Compile a filter that is written in `syntax`, for a topology whose levels end with `separator`."""
    facts = SYNTAXES[syntax]
    if not facts.has_levels:
        return _glob_pattern(text)
    words = text.split(facts.separator)
    if not glued and _WILDCARDS.isdisjoint(words):
        return exactly(tuple(words))
    has_inner_rest = facts.inner_rest == "wildcard"
    if has_inner_rest:
        # `#.#` is equivalent to `#`.
        words = [word for before, word in pairwise(["", *words]) if not before == word == facts.rest]
    items: list[Item] = []
    ends: set[int] = set()
    for number, word in enumerate(words):
        last = number == len(words) - 1
        # A leading MQTT wildcard does not match topics that start with $.
        first = facts.has_dollar_topics and number == 0
        many = word == facts.rest and (last or has_inner_rest)
        # The separator is optional next to a wildcard that can match zero levels.
        follows_rest = has_inner_rest and words[number - 1] == facts.rest
        if glued and number and not (follows_rest or (many and facts.rest_matches_parent)):
            items.append(Item("is", separator))
        if many and has_inner_rest:
            items += _words_by_characters(separator, first=number == 0, last=last) if glued else [Item("rest")]
        elif many and number and facts.rest_matches_parent:
            # `a/#` matches `a` as well. Among levels, `rest` already accepts that. JMS's further end changes no match,
            # but `patterns.subtree` then takes the filter for no plain prefix.
            if glued or syntax == "jms":
                ends.add(len(items))
            items += [Item("is", separator), Item("rest")] if glued else [Item("rest")]
        elif many and number and glued and has_empty_levels:
            items.append(Item("rest"))  # In NATS, the separator has begun the one level that `>` needs.
        elif many:
            items += [Item("any", first=first), Item("rest")]
        elif first and glued and word == facts.single:
            items += [Item("maybe", skip=2), Item("letter", first=True), Item("word")]
        elif word == facts.single:
            items.append(Item("word") if glued else Item("any", first=first))
        elif glued:
            items += [Item("is", letter) for letter in word.replace(separator, _WITHIN_LEVEL)]
        else:
            items.append(Item("is", word))
    ends.add(len(items))
    return Pattern(tuple(items), frozenset(ends))


@lru_cache(maxsize=MAX_PATTERNS)
def _with_prefix(prefix: Tokens, pattern: Pattern) -> Pattern:
    """Return the pattern for a prefix that is followed by a topic of an MQTT filter."""
    items = (*map(literal, prefix), *pattern.items)
    return Pattern(items, frozenset(len(prefix) + end for end in pattern.ends))


def _glob_pattern(text: str) -> Pattern:
    """Compile a name, a glob, or a regular expression between slashes."""
    if (expression := expression_in(text)) is not None:
        return _regular_expression(expression)
    if _GLOB_WILDCARDS.keys().isdisjoint(text):
        return exactly(tuple(text))
    items = tuple(_GLOB_WILDCARDS.get(sign) or literal(sign) for sign in text)
    return Pattern(items, frozenset({len(items)}))


def _regular_expression(expression: str, *, searches: bool = False) -> Pattern:
    from momlint.base.regex.automata import automaton_of, search_automaton_of

    states = search_automaton_of(expression) if searches else automaton_of(expression)
    items = [Item("table", moves=state.moves) for state in states]
    for number, state in enumerate(states):
        match state.moves:
            case [(letters, target)] if len(letters) == 1 and target == number + 1:
                items[number] = Item("is", letters)  # The indices look up literal prefixes.
    return Pattern(tuple(items), frozenset(number for number, state in enumerate(states) if state.accepts))


def _words_by_characters(separator: str, *, first: bool, last: bool) -> list[Item]:
    """Compile AMQP's ``#`` wildcard and its adjacent separators for matching character by character."""
    if first and last:
        return [Item("rest")]
    if last:
        return [Item("maybe", skip=2), Item("is", separator), Item("rest")]
    words = [Item("maybe", skip=2), Item("rest"), Item("is", separator)]
    # `a.#.b` matches `a.b`, `a.x.b`, `a.x.y.b` and so on.
    return words if first else [Item("is", separator), *words]


class Pattern:
    """A filter as an automaton whose states are positions in `items`. `ends` holds the accepting positions.

    Patterns never change. They are cached and compared by identity, because they are hashed very often.
    """

    __slots__ = ("_start", "ends", "is_topic", "items", "prefix")

    def __init__(self, items: tuple[Item, ...], ends: frozenset[int]) -> None:
        self.items = items
        self.ends = ends
        tokens = []
        # A topic may end at an accepting position, so later tokens are optional.
        for item in items[: min(ends, default=None)]:
            if item.kind != "is":
                break
            tokens.append(item.token)
        #: The tokens with which every matching topic begins.
        self.prefix: Tokens = tuple(tokens)
        #: Whether `prefix` is the only matching topic.
        self.is_topic = len(tokens) == len(items) and len(ends) == 1
        self._start = _AT_FIRST_ITEM if tokens else self._closed({0})

    def __repr__(self) -> str:
        return f"Pattern({self.items}, {self.ends})"

    def __reduce__(self) -> tuple[Callable[..., Pattern], tuple[object, ...]]:
        return (exactly, (self.prefix,)) if self.is_topic else (Pattern, (self.items, self.ends))

    def start(self) -> frozenset[int]:
        """Return the initial positions of the automaton."""
        return self._start

    def step(self, places: frozenset[int], token: str, separator: str) -> frozenset[int]:
        """Advance the filter automaton from the positions `places` by one topic token."""
        reached = set()
        for place in places:
            if place == len(self.items):
                continue
            item = self.items[place]
            if item.first and token.startswith("$"):
                continue
            match item.kind:
                case "is":
                    if token == item.token:
                        reached.add(place + 1)
                case "any":
                    reached.add(place + 1)
                case "letter":
                    if token != separator:
                        reached.add(place + 1)
                case "word":
                    if token != separator:
                        reached.add(place)
                case "rest":
                    reached.add(place)
                case "table":
                    reached.update(target for letters, target in item.moves if token and token in letters)
        return self._closed(reached)

    def _closed(self, places: set[int]) -> frozenset[int]:
        """Add the positions that the automaton reaches from `places` without reading a token."""
        waiting = list(places)
        while waiting:
            place = waiting.pop()
            if place == len(self.items):
                continue
            item = self.items[place]
            if item.kind not in ("word", "rest", "maybe"):
                continue
            further = {place + 1}
            if item.kind == "maybe":
                further.add(place + 1 + item.skip)
            waiting += further - places
            places |= further
        return frozenset(places)

    def accepts(self, places: frozenset[int]) -> bool:
        """Return whether the filter matches a topic that ends at one of these automaton positions."""
        return not places.isdisjoint(self.ends)


def floating(patterns: Iterable[Pattern | None]) -> int:
    """Count the distinct filters that have a literal after a wildcard. Return 0 for `FEW_FLOATING` or fewer.

    Such filters overlap in any combination, whereas prefixes are nested or disjoint.
    """
    count = sum(
        pattern is not None and not pattern.is_topic and _has_literal_after_wildcard(pattern)
        for pattern in set(patterns)
    )
    return count if count > FEW_FLOATING else 0


@lru_cache(maxsize=100_000)
def _has_literal_after_wildcard(pattern: Pattern) -> bool:
    return any(first.kind != "is" and second.kind == "is" for first, second in pairwise(pattern.items))


@lru_cache(maxsize=4096)
def literal(token: str) -> Item:
    """Return the item that matches one token. Names that are compared by character share a few dozen of these."""
    return Item("is", token)


@lru_cache(maxsize=MAX_PATTERNS)
def exactly(tokens: Tokens) -> Pattern:
    """Return the pattern that matches only the topic `tokens`."""
    return Pattern(tuple(map(literal, tokens)), frozenset({len(tokens)}))


@lru_cache(maxsize=100_000)
def begins(tokens: Tokens) -> Pattern:
    """Return the pattern for topics that start with `tokens` and have at least one more token."""
    items = (*(Item("is", token) for token in tokens), Item("any"), Item("rest"))
    return Pattern(items, frozenset({len(items)}))


def is_glued(topology: Topology) -> bool:
    """Return whether topics must be split into characters instead of levels.

    This is needed for Kafka topics, and when a prefix ends inside a level and applies to more than one topic.
    """
    entries = [entry for link in topology.links for entry in link.filters or ()]
    interests = (*(topology.subscriptions or ()), *(topology.publications or ()))
    if any(
        broker.prefix and not broker.prefix.endswith(topology.syntax_facts.separator) for broker in topology.brokers
    ):
        return True
    syntaxes = {entry.syntax for entry in entries} | {interest.syntax for interest in interests}
    if any(syntax and not SYNTAXES[syntax].has_levels for syntax in syntaxes):
        return True
    splitting_levels = (entry for entry in entries if (entry.strip or entry.add) and ends_within(topology, entry))
    return any(has_wildcards(entry.filter, entry.syntax or topology.syntax) for entry in splitting_levels)


def has_dollar_topics(topology: Topology) -> bool:
    """Return whether a topology has MQTT filters, and mentions a topic that their leading wildcards do not match.

    Such a topic starts with ``$``. Brokers reserve these topics, so the clients of other topologies publish none.
    """
    entries = [entry for link in topology.links for entry in link.filters or ()]
    interests = (*(topology.subscriptions or ()), *(topology.publications or ()))
    syntaxes = {topology.syntax} | {entry.syntax for entry in entries} | {interest.syntax for interest in interests}
    if not any(syntax and SYNTAXES[syntax].has_dollar_topics for syntax in syntaxes):
        return False
    filters = [*{entry.filter for entry in entries}, *{entry.to or "" for entry in entries}]
    filters += [unshared(interest.filter, interest.syntax or topology.syntax) for interest in interests]
    filters += [text for topic in topology.topics for text in (topic.filter, topic.arrives_as or "")]
    return any(text.startswith("$") for text in filters)


def ends_within(topology: Topology, given: LinkFilter) -> bool:
    """Return whether a prefix that a filter entry strips or adds ends within a level, as ``a/b`` does in ``a/bc``."""
    separator = SYNTAXES[given.syntax or topology.syntax].separator
    return any(text and not text.endswith(separator) for text in (given.strip, given.add))


def new_name(syntax: Syntax, given: LinkFilter) -> str | None:
    """Return the rewritten topic of an entry whose filter has no wildcard, or None if it has one."""
    if has_wildcards(given.filter, syntax):
        return None
    topic, old_prefix, new_prefix = given.filter, given.strip, given.add
    would_be_empty = topic == old_prefix and not new_prefix
    if would_be_empty:
        return topic
    return new_prefix + topic.removeprefix(old_prefix)


def unshared(filter_: str, syntax: Syntax) -> str:
    """Remove the ``$share/group/`` prefix of an MQTT 5 shared subscription, if present."""
    if filter_.startswith("$share/") and SYNTAXES[syntax].has_share_prefix:
        group, slash, rest = filter_.removeprefix("$share/").partition("/")
        if group and slash and rest:
            return rest
    return filter_
