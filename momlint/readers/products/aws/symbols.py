"""Reads the name of a placeholder, such as ``${module.inbox.queue_arn}``, as one attribute of some resource.

The outputs ``queue_arn`` and ``sqs_url`` of one module instance describe one queue, and ``dead_letter_queue_arn``
describes another. Variables, parameters and imports describe one resource only if they differ in the last word alone.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Literal, NamedTuple, TypeAlias

from momlint.readers.products.aws.model import Kind

Attribute: TypeAlias = Literal["arn", "url", "id", "name"]
_ATTRIBUTES: dict[str, Attribute] = {"arn": "arn", "url": "url", "id": "id", "name": "name"}
_KIND_WORDS: dict[Kind, frozenset[str]] = {
    "queue": frozenset({"sqs", "queue", "dlq"}),
    "topic": frozenset({"sns", "topic"}),
    "function": frozenset({"lambda", "function"}),
    "bus": frozenset({"bus", "eventbus"}),
    "rule": frozenset({"rule"}),
    "bucket": frozenset({"s3", "bucket"}),
    "role": frozenset({"role"}),
    "key": frozenset({"kms", "key"}),
}
#: Words in the name of an output that do not tell two resources apart.
_FILLERS = frozenset({"this", "aws", "iam", "eventbridge", "cloudwatch", "event"})
#: Splits ``SQSQueue2_arn`` into ``SQS``, ``Queue2`` and ``arn``.
_WORD = re.compile(r"[A-Z]+(?![a-z])\d*|[A-Z]?[a-z]+\d*|\d+")
_PLACEHOLDER = re.compile(r"\$\{([\w.:/-]+)\}")


class Symbol(NamedTuple):
    """Symbols with the same `subject` describe one resource, unless their names show different kinds."""

    subject: tuple[str, ...]
    attribute: Attribute
    kind: Kind | None

    def describes(self, other: Symbol) -> bool:
        """Return whether both symbols are attributes of one resource."""
        return self.subject == other.subject and (self.kind == other.kind or None in (self.kind, other.kind))


def reference_in(text: str) -> str:
    """Return the name of the placeholder that is the whole text, or an empty string."""
    match = _PLACEHOLDER.fullmatch(text)
    return match[1] if match else ""


def words_in(name: str) -> list[str]:
    """Return the words of a name in snake or camel case, in lower case."""
    return [word.lower() for word in _WORD.findall(name)]


def is_module_output(text: str) -> bool:
    """Return whether a text is the output of a module that momlint cannot read."""
    return reference_in(text).startswith("module.")


@lru_cache(maxsize=8192)
def symbol_in(text: str) -> Symbol | None:
    """Return the symbol that is the whole text, or None if its name does not end in an identifying attribute."""
    steps = reference_in(text).split(".")
    is_output = steps[0] == "module"
    for position in reversed(range(2 if is_output else 0, len(steps))):
        words = words_in(steps[position].removesuffix("_static"))
        keys = steps[position + 1 :]
        if not words:
            continue
        # Keys follow a plural, as in ``queue_arns.orders``.
        last = words.pop()
        if keys and not last.endswith("s"):
            continue
        attribute = _ATTRIBUTES.get(last.removesuffix("s") if keys else last)
        if attribute is None:
            continue
        kind = next((kind for kind, known in _KIND_WORDS.items() if known.intersection(words[-1:])), None)
        if is_output:
            words = _distinguishing(words, kind)
        return Symbol((*steps[:position], " ".join(words), *keys), attribute, kind)
    return None


def _distinguishing(words: list[str], kind: Kind | None) -> list[str]:
    synonyms = _KIND_WORDS[kind] - {"dlq"} if kind else frozenset()
    return [word for word in words if word not in synonyms and word not in _FILLERS]
