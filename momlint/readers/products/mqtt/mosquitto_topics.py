"""Reads a ``topic`` line of a Mosquitto bridge."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from momlint.base.phrasing import phrase
from momlint.model.network.locations import Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.catalogues import leading_number
from momlint.readers.products.mqtt.bridges import DIRECTIONS, TopicLine, has_unknown_options
from momlint.readers.products.mqtt.mosquitto_syntax import MosquittoLine
from momlint.readers.products.mqtt.mosquitto_values import BEFORE_2_1, SINCE_2_1, MosquittoRefusal
from momlint.source.template_variables import unknown_names


def read_topic(
    broker: BrokerBuilder, line: MosquittoLine, refuse: Callable[[MosquittoRefusal], None]
) -> TopicLine | None:
    """Return the topic line, or report why it cannot be used and return None."""
    if not line.arguments:
        refuse(MosquittoRefusal(line.at, phrase("topic-line-without-pattern"), "write `topic <pattern> out`"))
        return None
    if line.arguments[0].startswith('"'):
        line = line.with_words(_unquoted(line, refuse), line.raw)
    texts, at = line.arguments, line.at
    # After the direction, `#` starts a comment.
    if "#" in "".join(texts[2:]):
        texts = texts[: next((index for index, text in enumerate(texts) if index > 1 and text.startswith("#")), None)]
        at = at.to(line.words[len(texts) - 1].at)
    if has_unknown_options(broker, texts, at):
        return None
    pattern, direction, qos, local, remote = [*texts, "", "", "", ""][:5]
    if (direction or "out").lower() not in DIRECTIONS:
        refuse(
            MosquittoRefusal(
                line.words[1].at, phrase("invalid-direction", direction=direction), "write out, in or both"
            )
        )
        return None
    if qos not in ("", "0", "1", "2") and not unknown_names(qos):
        if leading_number(qos) not in (0, 1, 2):
            refuse(MosquittoRefusal(line.words[2].at, phrase("invalid-qos", qos=qos), "write 0, 1 or 2"))
            return None
        if not qos.isdigit() and (qos != '""' or local.strip('"')):
            message = phrase("prefix-as-qos", qos=qos)
            broker.report("MOM812", line.words[2].at, message, "write 0, 1 or 2 after the direction")
        qos = str(leading_number(qos))
    if '""' in texts:
        pattern, local, remote = ["" if word == '""' else word for word in (pattern, local, remote)]
    if not pattern and not (local and remote):
        reason = phrase("empty-pattern-needs-prefixes")
        refuse(MosquittoRefusal(at, reason, "give the local and the remote topic"))
        return None
    outward, inward = DIRECTIONS[(direction or "out").lower()]
    return TopicLine(pattern, outward, inward, local_prefix=local, remote_prefix=remote, at=at, qos=qos)


def _unquoted(line: MosquittoLine, refuse: Callable[[MosquittoRefusal], None]) -> Sequence[Token]:
    """Join the words of a quoted pattern. Mosquitto 2.1 looks for the closing quote only after the first space."""
    first, *rest = line.words
    if first.text.startswith('""') or unknown_names(first.text):
        return line.words
    last = next((index for index, word in enumerate(rest) if word.text.endswith('"')), None)
    if last is None or first.text[1:].endswith('"'):
        refuse(MosquittoRefusal(first.at, phrase("needless-quotes"), "remove the quotes", SINCE_2_1))
        return line.words
    at = first.at.to(rest[last].at)
    refuse(MosquittoRefusal(at, phrase("space-in-pattern"), "use Mosquitto 2.1, or a topic without spaces", BEFORE_2_1))
    return [Token(line.raw.split('"')[1], at), *rest[last + 1 :]]
