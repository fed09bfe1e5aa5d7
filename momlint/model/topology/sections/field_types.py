"""Defines what all sections share: the base model, the field types, their validators and the union discriminators."""

# pydantic reads annotations at run time; `from __future__ import annotations` would add an `eval` pass.
from functools import lru_cache
from math import isinf
from typing import Annotated, Any

from pydantic import BaseModel, BeforeValidator, ConfigDict, Field, GetJsonSchemaHandler, WithJsonSchema
from pydantic_core import PydanticCustomError

from momlint.source.yaml_nodes import resolve_plain

_SCALAR = ["string", "number", "boolean"]

#: The supported version of the topology file format.
LANGUAGE_VERSION = 1
#: The largest cost, latency or budget. Sums of such values stay precise enough to compare as doubles.
LARGEST_NUMBER = 1e15
#: The number of significant digits that are preserved exactly.
MAX_DIGITS = 15
#: The largest count of hops, links or brokers (the int32 maximum).
LARGEST_COUNT = 2**31 - 1
#: An inclusive range in a mapping of `for_each`.
RANGE = r"[0-9]{1,18}\.\.[0-9]{1,18}"
#: The path of a table in `for_each`.
TABLE_PATH = r"(\.([cCtT][sS][vV]|[tT][xX][tT]|parquet)|/)$"
#: A topic's `for_each` with one of these endings is meant as a file.
_SHEET_ENDINGS = (
    *(".csv", ".tsv", ".txt", ".xls", ".xlsx", ".ods", ".parquet", "/"),
    *(".yaml", ".yml", ".json", ".jsonl", ".toml", ".xml", ".avro", ".orc", ".gz"),
)
#: The keys of a selector, and the plurals that users write by mistake.
SELECTOR_KEYS = frozenset({"name", "site", "sites", "tag", "tags", "except"})


class Takes:
    """Describes a field's expected value for error messages, such as "a list of broker ids"."""

    __slots__ = ("words",)

    def __init__(self, words: str) -> None:
        self.words = words


class OrListOfIds:
    """Adds a list of ids to a field's JSON Schema.

    `momlint.model.topology.short_forms` expands it before validation.
    """

    def __init__(self, **keywords: object) -> None:
        self.schema = {"type": "array", "items": {"type": _SCALAR, "minLength": 1}, **keywords}

    def __get_pydantic_json_schema__(self, core_schema: Any, handler: GetJsonSchemaHandler) -> dict[str, Any]:
        return {"anyOf": [handler(core_schema), self.schema]}


Id = Annotated[
    str,
    Field(min_length=1),
    Takes("an id"),
    WithJsonSchema({"type": _SCALAR, "minLength": 1}),
]
Text = Annotated[str, Takes("a string"), WithJsonSchema({"type": _SCALAR})]
Formula = Annotated[str, Field(min_length=1), Takes("a formula as a string")]
Path = Annotated[str, Field(min_length=1), Takes("a path"), WithJsonSchema({"type": "string", "minLength": 1})]


def read_flag(value: Any) -> bool:
    """Parse ``true`` or ``false``."""
    if type(value) is str:
        flag = resolve_plain(value)
        if isinstance(flag, bool):
            return flag
    raise PydanticCustomError("momlint_flag", "takes true or false")


Flag = Annotated[bool, BeforeValidator(read_flag), Takes("true or false")]


def read_count(value: Any) -> int:
    """Parse a scalar as a whole number, such as 3 or 3.0."""
    number = read_number(value)
    if isinstance(number, float):
        if isinf(number) and "inf" not in value.lower():
            raise PydanticCustomError("momlint_huge", "is too large")
        if not number.is_integer():
            raise PydanticCustomError("momlint_count", "takes a whole number")
        return int(number)
    return number


Count = Annotated[int, Field(ge=0, le=LARGEST_COUNT), BeforeValidator(read_count), Takes("a whole number, 0 or more")]
Copies = Annotated[int, Field(ge=1, le=LARGEST_COUNT), BeforeValidator(read_count), Takes("a whole number, 1 or more")]


class Model(BaseModel):
    """The base model for a mapping that rejects unknown keys."""

    # Defer building validators, because only the one for the whole document is needed.
    model_config = ConfigDict(extra="forbid", defer_build=True)


def read_number(value: Any) -> int | float:
    """Parse a scalar as a number, with or without quotes. Reject any other value."""
    if type(value) is str:
        number = resolve_plain(value)
        if isinstance(number, int | float) and not isinstance(number, bool):
            if len(value) > MAX_DIGITS and isinstance(number, float):
                _check_digits(value)
            return number
    raise _no_number()


def _no_number() -> PydanticCustomError:
    return PydanticCustomError("momlint_number", "takes a number")


def _check_digits(text: str) -> None:
    """Reject a decimal with more than 15 significant digits, which a double may not preserve.

    Integers within the limits need no such check, because doubles represent them exactly.
    """
    mantissa = text.lower().partition("e")[0].lstrip("+-")
    digits = mantissa.replace(".", "").strip("0")
    if len(digits) > MAX_DIGITS:
        raise PydanticCustomError("momlint_digits", "has too many digits")


def read_float(value: Any) -> float:
    """Parse a scalar as a float. Reject values that overflow, or underflow to zero."""
    if type(value) is not str:  # The cache cannot hold a list or a mapping.
        raise _no_number()
    return _float_of(value)


@lru_cache(1 << 12)  # topologies use few distinct costs and latencies
def _float_of(value: str) -> float:
    number = read_number(value)
    try:
        result = float(number)
    except OverflowError:
        result = float("inf")
    if isinf(result) and "inf" not in value.lower():
        raise PydanticCustomError("momlint_huge", "is too large")
    if not result and any(digit in "123456789" for digit in value.lower().partition("e")[0]):
        raise PydanticCustomError("momlint_tiny", "is too small")
    return result


def read_clients(value: Any) -> int | None:
    """Parse a client count. Return None for ``any`` or an empty value."""
    return None if value is None or value == "any" else read_count(value)


def by_direction_form(value: Any) -> str:
    """Return the union tag for a value that is either one number or a number per direction."""
    return "\0ways" if isinstance(value, dict) else "\0one"


def selector_form(value: Any) -> str:
    """Return the union tag for a selector."""
    # No selector has `zone` or `cluster`, but their error then says what to write.
    is_selector = isinstance(value, dict) and value.keys() & {*SELECTOR_KEYS, "zone", "cluster"}
    return "\0attributes" if is_selector else "\0broker"


def failing_form(value: Any) -> str:
    """Return the union tag for an item of a colour or group: a name, a selector, or the links between two."""
    is_links = isinstance(value, dict) and value.keys() & {"between", "from", "to"}
    return "\0links" if is_links else selector_form(value)


def filter_form(value: Any) -> str:
    """Return the union tag for an item of a link's `topics`, which is a filter alone or a mapping."""
    return "\0text" if isinstance(value, str) else "\0mapping"


def table_form(value: Any) -> str:
    """Return the union tag for `for_each`: a file, a list of rows, or one mapping of variables."""
    if isinstance(value, str):
        return "\0file"
    return "\0rows" if isinstance(value, list) else "\0variables"


def is_table(for_each: Any) -> bool:
    """Return whether the `for_each` of a topic is a table. A selector there has a variable, and a row has none."""
    if isinstance(for_each, str):
        return for_each.lower().endswith(_SHEET_ENDINGS) and "{" not in for_each
    if isinstance(for_each, dict):
        has_list = any(isinstance(value, list) for key, value in for_each.items() if key != "except")
        return (has_list or not for_each.keys() <= SELECTOR_KEYS) and not _binds_variable(for_each)
    if not isinstance(for_each, list) or not for_each:
        return False
    return all(isinstance(item, dict) and not _binds_variable(item) for item in for_each)


def _binds_variable(mapping: dict[Any, Any]) -> bool:
    return any("{" in str(mapping[key]) for key in mapping.keys() & SELECTOR_KEYS)


def fleet_form(value: Any) -> str:
    """Return the union tag for the `for_each` of a topic, which is a table or a selector."""
    return "\0table" if is_table(value) else "\0selector"


def selector_or_list_form(value: Any) -> str:
    """Return the union tag for a selector that may be a list."""
    return "\0list" if isinstance(value, list) else selector_form(value)


def budget_form(value: Any) -> str:
    """Return the union tag for `max_latency_ms`, which is either one number or separate budgets."""
    return "\0split" if isinstance(value, dict) else "\0one"


def subscriber_form(value: Any) -> str:
    """Return the union tag for a subscriber, which is a broker, a queue or a client."""
    if isinstance(value, dict) and value.keys() & {"broker", "queue"} and "client" not in value:
        return "\0queue"
    return end_form(value)


def end_form(value: Any) -> str:
    """Return the union tag for an item of `publishers` or `never`, which is either a selector or a client."""
    form = selector_form(value)
    return "\0client" if isinstance(value, dict) and (form == "\0broker" or "client" in value) else form


def deployment_form(value: Any) -> str:
    """Return the union tag for `deployment`, which is either a path or a mapping."""
    return "\0named" if isinstance(value, dict) else "\0path"


def message_form(value: Any) -> str:
    """Return the union tag for `message`, which is either a path or a mapping."""
    return "\0mapping" if isinstance(value, dict) else "\0path"


def one_or_list_form(value: Any) -> str:
    """Return the union tag for a value that is either one item or a list."""
    return "\0list" if isinstance(value, list) else "\0one"


def takeover_form(value: Any) -> str:
    """Return the union tag for an entry of `takeover`: one target, a list of targets, or targets by role."""
    has_role = isinstance(value, dict) and ("publishers" in value or "subscribers" in value)
    return "\0split" if has_role else selector_or_list_form(value)


def has_ends(link: Any) -> Any:
    """Require either `between`, or `from` and `to`, on a link. The error message is the offending field name."""
    if link.between:
        if link.source or link.target:
            raise PydanticCustomError("momlint_ends", "from" if link.source else "to")
    elif not link.source:
        raise PydanticCustomError("momlint_no_ends", "from" if link.target else "between")
    elif not link.target:
        raise PydanticCustomError("momlint_no_ends", "to")
    return link


def has_one_logic(spec: Any) -> Any:
    """Require exactly one of `ctl` and `ltl` on a specification. The error message is the offending field name."""
    if bool(spec.ctl) == bool(spec.ltl):
        raise PydanticCustomError("momlint_logic", "ltl" if spec.ctl else "ctl")
    return spec


def has_one_set(row: Any) -> Any:
    """Require exactly one list of scenarios on a recovery route.

    The error message is the key that `except` conflicts with, `both` for the two spellings, or `none`.
    """
    keys = row.model_fields_set & {"scenarios", "colours", "colors", "excepted"}
    if not keys:
        raise PydanticCustomError("momlint_set", "none")
    if len(keys - {"excepted"}) > 1:
        raise PydanticCustomError("momlint_set", "both")
    if len(keys) > 1:
        raise PydanticCustomError("momlint_set", "scenarios" if "scenarios" in keys else "colours")
    return row


def tolerate_form(value: Any) -> str:
    """Return the union tag for `tolerate`, which is a keyword, a mapping of counts, or a list of those."""
    return "\0list" if isinstance(value, list) else tolerated_case_form(value)


def tolerated_case_form(value: Any) -> str:
    """Return the union tag for one case of `tolerate`, which is either a keyword or a mapping of counts."""
    return "\0word" if isinstance(value, str) else "\0counts"


def recovery_form(value: Any) -> str:
    """Return the union tag for `recovery`: a file reference or inline routes. A broker may be named ``file``."""
    if isinstance(value, dict) and set(value) == {"file"} and not isinstance(value["file"], list | dict):
        return "\0file"
    return "\0rows"
