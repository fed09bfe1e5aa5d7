"""Reads the ``message`` of each requirement, from the topology file or from a JSON file."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass, field, replace

from momlint.base.access import Access, Refused
from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, Problem, Related
from momlint.model.topology.files import directory, join
from momlint.model.topology.resolved import Topology
from momlint.model.topology.validation.validate import ValidatedDocument
from momlint.source import Document, MappingNode, Node, SequenceNode, Source
from momlint.source.decoding import decode

_RELATIVE = "name a JSON file, relative to this file, or write the message as a mapping"
_JSON = "write the message as `momlint trace --message` reads it"


@dataclass(slots=True)
class MessageFiles:
    """The files that the requirements of one topology name, and the mistakes in them."""

    access: Access
    sources: dict[str, Source] = field(default_factory=dict)
    problems: list[Problem] = field(default_factory=list)

    def read(self, source: Source, document: Document, number: int, checked: ValidatedDocument) -> None:
        """Set the `messages` of a validated document. A requirement whose message is unusable becomes partial."""
        for key, entry in ((checked.model and checked.model.topics) or {}).items():
            is_stated = entry is not None and "message" in entry.model_fields_set
            if entry is None or not (is_stated or key in checked.partial_topics):
                continue
            from momlint.model.topology.resolved import RequiredMessage

            place = Place(number, ("topics", key, "message"), "value")
            if (node := document.find(place.path)) is None:
                continue
            checked.messages[key] = RequiredMessage(None, place, is_usable=False)
            if not is_stated:
                continue  # Validation has reported and removed it.
            try:
                if isinstance(entry.message, str):
                    value = self._from_file(entry.message, source, key, Related(source.file, node.span, "named here"))
                else:
                    value = _inline(node)
            except _Unusable as error:
                checked.partial_topics.add(key)
                checked.incomplete.add("topics")
                if error.problem is not None:
                    self.problems.append(error.problem)
                else:
                    checked.drafts.append(
                        Draft("MOM102", place, phrase("malformed-message", key=key, why=error.why), error.help)
                    )
            else:
                checked.messages[key] = RequiredMessage(value, place)

    def _from_file(self, written: str, source: Source, key: str, naming: Related) -> object:
        import json  # Most topologies name no message, and start faster without it.

        file = join(directory(source.file), written)
        try:
            text = decode(self.access.read(file))[0]
        except Refused as error:
            raise _Unusable(phrase("unreadable-file", file=written, why=error.strerror), error.help) from error
        except OSError as error:
            why = phrase("unreadable-file", file=written, why=(error.strerror or type(error).__name__).lower())
            raise _Unusable(why, _RELATIVE) from error
        except ValueError as error:
            raise _Unusable(phrase("not-a-path", path=written), _RELATIVE) from error
        self.sources.setdefault(file, Source(file, text, documents=[], problems=[], suppressions=[], unreadable=0))
        try:
            return json.loads(text.text)
        except json.JSONDecodeError as error:
            why = phrase("not-json", why=error.msg[0].lower() + error.msg[1:].removesuffix(" at"))
            span = text.span(error.pos, min(error.pos + 1, len(text.text)))
            problem = Problem(
                code="MOM102",
                span=span,
                message=phrase("malformed-message", key=key, why=why),
                help=_JSON,
                related=(naming,),
                file=file,
            )
            raise _Unusable(why, _JSON, problem) from error
        except (ValueError, RecursionError) as error:
            raise _Unusable(phrase("message-too-large", file=written), _JSON) from error


class _Unusable(Exception):
    """A message cannot be read. `problem` locates the mistake if it lies in another file."""

    def __init__(self, why: str, help_: str, problem: Problem | None = None) -> None:
        super().__init__(why)
        self.why, self.help, self.problem = why, help_, problem


def _inline(node: Node) -> object:
    if not isinstance(node, MappingNode):
        raise _Unusable(phrase("message-is-empty"), _RELATIVE)
    return _json_value(node)


def _json_value(node: Node) -> object:
    """Convert a node with the types of YAML 1.2. The reader limits its depth and size."""
    if isinstance(node, MappingNode):
        return {key.text: _json_value(value) for key, value in node.pairs()}
    if isinstance(node, SequenceNode):
        return [_json_value(item) for item in node.items]
    if isinstance(node.value, float) and not math.isfinite(node.value):
        raise _Unusable(phrase("not-a-json-number", text=node.text), "put it in quotes if it is a string")
    return node.value


def reject_messages(topology: Topology) -> Iterator[Draft]:
    """Report each ``message`` in a topology whose brokers do not filter by content, and leave its entry unchecked."""
    topology.topics = topics = [*topology.topics]
    for index, topic in enumerate(topics):
        if topic.message is not None and not topic.incomplete:
            topics[index] = replace(topic, incomplete=True)
            help_ = "remove `message`; the key of the requirement is the topic"
            yield Draft("MOM102", topic.message.place.key, phrase("message-needs-content"), help_)
