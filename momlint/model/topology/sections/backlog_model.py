"""Defines the values of ``max_outage``, ``rate`` and ``backlog`` as pydantic types."""

# pydantic reads annotations at run time; `from __future__ import annotations` would add an `eval` pass.
import re
from typing import Annotated, Any

from pydantic import Discriminator, Field, PlainValidator, Tag, WithJsonSchema
from pydantic_core import PydanticCustomError

from momlint.model.facts.amounts import DURATION, RATE, UNLIMITED, seconds_of
from momlint.model.topology.sections.forms import LARGEST_NUMBER, read_count
from momlint.model.topology.sections.kinds import Id, Model, Takes

#: Other spellings of each unit. `m` is minutes here, although Mosquitto's own setting takes it for months.
_SPELLINGS = {"s": "s|secs?|seconds?", "min": "m|mins?|minutes?", "h": "h|hrs?|hours?", "d": "d|days?"}
_NO_LIMIT = "for no limit, write `unlimited`, although the product's own setting may take 0 or -1"


def _mistake(help_: str) -> PydanticCustomError:
    return PydanticCustomError("momlint_amount", "{help}", {"help": help_})


def _respelt(value: Any, joint: str, separator: str) -> str | None:
    """Return the valid spelling of a number with a unit, if it has one. `joint` matches what lies between the two."""
    if not isinstance(value, str):
        return None
    for unit, spellings in _SPELLINGS.items():
        if match := re.fullmatch(rf"([0-9]{{1,15}}(?:\.[0-9]{{1,9}})?){joint}(?:{spellings})", value, re.IGNORECASE):
            return f"{match[1]}{separator}{unit}"
    return None


def _read_duration(value: Any) -> str:
    if isinstance(value, str) and re.fullmatch(DURATION, value):
        if not seconds_of(value):
            raise _mistake("write a duration above 0")
        return value[:]
    if meant := _respelt(value, " *", ""):
        raise _mistake(f"write `{meant}`")
    raise _mistake("write a number and one of the units `s`, `min`, `h` and `d`, as in `8h`")


def _read_rate(value: Any) -> str:
    if isinstance(value, str) and re.fullmatch(RATE, value):
        return value[:]
    if meant := _respelt(value, " *(?:msgs?|messages?)? *(?:/|per) *", "/"):
        raise _mistake(f"write `{meant}`")
    raise _mistake("write the messages for one of the units `s`, `min`, `h` and `d`, as in `30/min`")


def _read_max_age(value: Any) -> str:
    if value == UNLIMITED:
        return UNLIMITED
    if isinstance(value, str) and re.fullmatch(r"-1|[0.]+(s|min|h|d)?|never|none|infinite", value):
        raise _mistake(_NO_LIMIT)
    return _read_duration(value)


def _read_max_messages(value: Any) -> int | str:
    if value == UNLIMITED:
        return UNLIMITED
    try:
        count = read_count(value)
    except PydanticCustomError:
        raise _mistake("write a plain number such as `20000`, without a unit or separators, or `unlimited`") from None
    if not 0 < count <= LARGEST_NUMBER:
        raise _mistake(_NO_LIMIT)
    return count


def _text_schema(pattern: str) -> WithJsonSchema:
    return WithJsonSchema({"type": "string", "pattern": rf"^({pattern}|\{{.+\}})$"})


Duration = Annotated[str, PlainValidator(_read_duration), Takes("a duration such as 8h"), _text_schema(DURATION)]
Rate = Annotated[str, PlainValidator(_read_rate), Takes("a rate such as 30/min"), _text_schema(RATE)]
_MaxAge = Annotated[
    str,
    PlainValidator(_read_max_age),
    Takes("a duration such as 4d, or unlimited"),
    _text_schema(f"{DURATION}|{UNLIMITED}"),
]
_MaxMessages = Annotated[
    Any,
    PlainValidator(_read_max_messages),
    Takes("a whole number above 0, or unlimited"),
    WithJsonSchema({"anyOf": [{"type": "integer", "minimum": 1}, _text_schema(UNLIMITED).json_schema]}),
]


class BacklogEntry(Model):
    """The limits of the queue in which messages wait for one direction of a link."""

    max_messages: _MaxMessages | None = Field(
        None, description="The most messages of all topics together, such as Mosquitto's max_queued_messages."
    )
    max_age: _MaxAge | None = Field(
        None, description="The longest time for which a message is kept, such as Kafka's retention.ms."
    )


def _backlog_form(value: Any) -> str:
    """Return the union tag for `backlog`, which has either limits, or limits for each direction."""
    return "\0ways" if isinstance(value, dict) and any("->" in str(key) for key in value) else "\0one"


Backlogs = Annotated[
    Annotated[BacklogEntry, Tag("\0one")]
    | Annotated[dict[Id, BacklogEntry], Tag("\0ways"), Takes("a mapping from directions to limits")],
    Discriminator(_backlog_form),
    Takes("a mapping with max_messages, max_age or both"),
]
