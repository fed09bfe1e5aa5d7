"""Splits topics into tokens, and compiles the filters of each syntax into automata.

For example, the MQTT filter ``a/+/#`` becomes the items ``is "a"``, ``any`` and ``rest`` (see `automata`). If tokens
are characters, the separators become items too.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Final

from momlint.analysers.bridged.matching.automata import MAX_PATTERNS, Item, Pattern, Tokens, exactly, literal
from momlint.base.regex import ALPHABET, PRINTABLE, expression_in
from momlint.model.topology.syntaxes import SEPARATORS, Syntax

#: Among character tokens, this stands for a separator character that is part of a level, like the slash in AMQP's
#: ``a/b.c`` in an MQTT topology.
_WITHIN_LEVEL: Final = "\ue000"
#: The wildcards that also match their parent, each with a filter for the topics below it.
_WITHOUT_PARENT: Final = {("mqtt", "#"): "+/#", ("amqp", "#"): "*.#", ("jms", ">"): "*.>"}
_KAFKA_WILDCARDS: Final = {"*": Item("rest"), "?": Item("any")}
#: The levels that are a wildcard in any other syntax.
_WILDCARDS: Final = frozenset("+#*>")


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
        self.separator = SEPARATORS[syntax]
        self.glued = glued or syntax == "kafka"
        #: NATS and JMS names have no empty levels.
        self.has_empty_levels = syntax not in ("nats", "jms")

    def tokens(self, topic: str, syntax: Syntax | None = None) -> Tokens:
        """Split a topic or prefix into tokens.

        `syntax` overrides the topology's syntax. The same levels denote the same topic in every syntax. A Kafka name
        has no levels, and denotes the topic that the topology's syntax spells in the same way.
        """
        separator = self.separator if syntax is None or syntax == "kafka" else SEPARATORS[syntax]
        if not self.glued:
            return tuple(topic.split(separator))
        if separator != self.separator:
            topic = topic.replace(self.separator, _WITHIN_LEVEL).replace(separator, self.separator)
        return tuple(topic)

    def prefix(self, text: str, syntax: Syntax | None = None) -> Tokens:
        """Split a prefix into tokens. Raises `ValueError` if tokens are levels and the prefix ends inside one."""
        if not text:
            return ()
        separator = self.separator if syntax is None else SEPARATORS[syntax]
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
        """Return the filter of a publisher behind its broker's prefix.

        ``site/#`` also matches ``site``, but a client that publishes ``#`` cannot send that topic.
        """
        if prefix.endswith(self.separator):
            text = _WITHOUT_PARENT.get((self.syntax, text), text)
        return prefix + text

    def publication(self, prefix: str, text: str) -> Pattern:
        """Compile the filter of a publisher behind its broker's prefix.

        ``site/+`` matches ``site/$SYS``, but a client that publishes ``+`` does not send ``$SYS``.
        """
        if self.syntax == "mqtt" and prefix.endswith(self.separator) and text.partition("/")[0] in ("+", "#"):
            return _behind(self.prefix(prefix), self.filter(_WITHOUT_PARENT.get(("mqtt", text), text)))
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
    if syntax == "kafka":
        return _kafka_pattern(text)
    words = text.split(SEPARATORS[syntax])
    if not glued and _WILDCARDS.isdisjoint(words):
        return exactly(tuple(words))
    if syntax == "amqp":
        # `#.#` is equivalent to `#`.
        words = [word for number, word in enumerate(words) if word != "#" or words[number - 1 : number] != ["#"]]
    items: list[Item] = []
    ends: set[int] = set()
    for number, word in enumerate(words):
        last = number == len(words) - 1
        # A leading MQTT wildcard does not match topics that start with $.
        first = syntax == "mqtt" and number == 0
        many = _is_many_levels(syntax, word, last)
        # The separator is optional next to a wildcard that can match zero levels.
        is_separator_optional = (many and syntax in ("mqtt", "amqp")) or (syntax == "amqp" and words[number - 1] == "#")
        if glued and number and not is_separator_optional:
            items.append(Item("is", separator))
        if many:
            if syntax == "mqtt":
                # a/# matches a as well
                if number == 0:
                    items.append(Item("any", first=first))
                elif glued:
                    ends.add(len(items))
                    items.append(Item("is", separator))
                items.append(Item("rest"))
            elif syntax == "amqp" and glued:
                items += _words_by_characters(separator, first=number == 0, last=last)
            elif syntax == "amqp" or (syntax == "nats" and glued and number and has_empty_levels):
                items.append(Item("rest"))  # In NATS, the separator has begun the one level that `>` needs.
            elif syntax == "jms" and number:
                # In ActiveMQ, `a.>` matches `a` and everything below it.
                ends.add(len(items) - 1 if glued else len(items))
                items.append(Item("rest"))
            else:
                items += [Item("any"), Item("rest")]
        elif first and glued and _is_one_level(syntax, word):
            items += [Item("maybe", skip=2), Item("letter", first=True), Item("word")]
        elif _is_one_level(syntax, word):
            items.append(Item("word") if glued else Item("any", first=first))
        elif glued:
            items += [Item("is", letter) for letter in word.replace(separator, _WITHIN_LEVEL)]
        else:
            items.append(Item("is", word))
    ends.add(len(items))
    return Pattern(tuple(items), frozenset(ends))


@lru_cache(maxsize=MAX_PATTERNS)
def _behind(prefix: Tokens, pattern: Pattern) -> Pattern:
    """Return the pattern for a prefix that is followed by a topic of an MQTT filter."""
    items = (*map(literal, prefix), *pattern.items)
    return Pattern(items, frozenset(len(prefix) + end for end in pattern.ends))


def _kafka_pattern(text: str) -> Pattern:
    """Compile a name, a glob, or a regular expression between slashes."""
    if (expression := expression_in(text)) is not None:
        return _regular_expression(expression)
    if _KAFKA_WILDCARDS.keys().isdisjoint(text):
        return exactly(tuple(text))
    items = tuple(_KAFKA_WILDCARDS.get(sign) or literal(sign) for sign in text)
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


def _is_many_levels(syntax: Syntax, word: str, last: bool) -> bool:
    match syntax:
        case "mqtt":
            return word == "#" and last
        case "amqp":
            return word == "#"
    return word == ">" and last


def _is_one_level(syntax: Syntax, word: str) -> bool:
    return word == ("+" if syntax == "mqtt" else "*")
