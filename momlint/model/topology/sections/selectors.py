"""Defines the selectors of the topology file format. Each one is validated to a string of `selector_text`."""

# pydantic reads annotations at run time; `from __future__ import annotations` would add an `eval` pass.
from typing import TYPE_CHECKING, Annotated, TypeAlias

from pydantic import AfterValidator, ConfigDict, Discriminator, Field, Tag, WithJsonSchema

from momlint.base.phrasing import reworded
from momlint.model.topology.sections.field_types import (
    RANGE,
    TABLE_PATH,
    Id,
    Model,
    Takes,
    Text,
    failing_form,
    fleet_form,
    one_or_list_form,
    selector_form,
    selector_or_list_form,
    table_form,
)
from momlint.model.topology.sections.selector_text import (
    CompoundSelector,
    LinksBetween,
    SelectorList,
    attribute_selector,
)


class AttributesEntry(Model):
    """Selects the brokers that match all its keys. Each value may be a pattern, and may use a variable."""

    model_config = ConfigDict(json_schema_extra={"minProperties": 1})

    name: Id = Field("", description="The name of the brokers.")
    site: Id = Field("", description="The `site` of the brokers.")
    tag: Id = Field("", description="One of the `tags` of the brokers.")


def _selector_text(entry: AttributesEntry) -> str:
    parts = [entry.name] if entry.name else []
    parts += [attribute_selector(key, value) for key, value in (("site", entry.site), ("tag", entry.tag)) if value]
    excepted = getattr(entry, "excepted", ())
    return parts[0] if len(parts) == 1 and not excepted else CompoundSelector(parts or ["*"], excepted)


if TYPE_CHECKING:
    ByName: TypeAlias = str
    _Excepted: TypeAlias = str
else:
    ByName = Annotated[Id, Tag("\0broker")]
    _Excepted = Annotated[
        ByName | Annotated[AttributesEntry, AfterValidator(_selector_text), Tag("\0attributes")],
        Discriminator(selector_form),
        Takes("an id"),
    ]


class SelectorEntry(AttributesEntry):
    """Selects the brokers that match all its keys, without some of them."""

    excepted: Annotated[list[_Excepted], Takes("a list of broker ids")] = Field(
        default_factory=list, alias="except", description="The brokers to leave out."
    )


if TYPE_CHECKING:
    ByAttributes: TypeAlias = str
    Selector: TypeAlias = str
    Selectors: TypeAlias = str
else:
    ByAttributes = Annotated[SelectorEntry, AfterValidator(_selector_text), Tag("\0attributes")]
    #: A name, a pattern or an attribute.
    Selector = Annotated[ByName | ByAttributes, Discriminator(selector_form), Takes("an id")]
    _Union = Annotated[
        list[Selector],
        Field(min_length=1),
        AfterValidator(SelectorList),
        Tag("\0list"),
        Takes("a list of broker ids, at least one"),
    ]
    #: A selector, or a list of them, where one broker can stand.
    Selectors = Annotated[ByName | ByAttributes | _Union, Discriminator(selector_or_list_form), Takes("an id")]

Ends = Annotated[list[Selectors], Field(min_length=2, max_length=2), Takes("a list of two broker ids")]


class LinksBetweenEntry(Model):
    """Selects links in a colour or group."""

    between: Ends = Field(description="Two selectors. Every link that joins their brokers fails, in both directions.")


def _links_text(entry: LinksBetweenEntry) -> str:
    return LinksBetween(entry.between)


if TYPE_CHECKING:
    Failing: TypeAlias = str
else:
    #: An item of a colour or group.
    Failing = Annotated[
        ByName | ByAttributes | Annotated[LinksBetweenEntry, AfterValidator(_links_text), Tag("\0links")],
        Discriminator(failing_form),
        Takes("an id"),
    ]

BrokerSelectors = Annotated[list[Selector], Takes("a list of broker ids")]
_VALUES = "a list of values, or a range such as 001..200"
_Range = Annotated[str, Field(pattern=f"^{RANGE}$"), WithJsonSchema({"type": "string", "pattern": f"^{RANGE}$"})]
Values = Annotated[
    Annotated[_Range, Tag("\0one")] | Annotated[list[Id], Field(min_length=1), Tag("\0list")],
    Discriminator(one_or_list_form),
    Takes(_VALUES),
]
Variables = Annotated[dict[Id, Values], Field(min_length=1), Takes("a mapping such as {n: 001..200}")]
_Cell = Annotated[
    Annotated[Text | None, Tag("\0one")] | Annotated[list[Id], Field(min_length=1), Tag("\0list")],
    Discriminator(one_or_list_form),
    Takes("a value, a range or a list of values"),
]
_Row = Annotated[dict[Id, _Cell], Takes("a row such as {id: 7, hub: oslo}")]
#: The value of `for_each`.
Rows = Annotated[
    Annotated[Variables, Tag("\0variables")]
    | Annotated[list[_Row], Field(min_length=1), Tag("\0rows")]
    | Annotated[str, Field(pattern=TABLE_PATH), Tag("\0file")],
    Discriminator(table_form),
    Takes(
        reworded(
            "a mapping such as {n: 001..200}, a list of rows, or a CSV or Parquet file",
            "a mapping such as {n: 001..200}",
        )
    ),
]
_Accepted = Annotated[
    Annotated[Text, Tag("\0one")] | Annotated[list[Text], Field(min_length=1), Tag("\0list")],
    Discriminator(one_or_list_form),
    Takes("a value, or a list of values"),
]
#: The value of `where`.
Conditions = Annotated[dict[Id, _Accepted], Field(min_length=1), Takes("a mapping such as {level: gold}")]
WHERE_DESCRIPTION = "Keeps the rows of `for_each` in which each of these columns has the value, or one of the list."
#: The value of `for_each` in a topic.
Fleet = Annotated[
    Annotated[Selectors, Tag("\0selector"), Takes("a broker name with a variable, such as site{n}")]
    | Annotated[Rows, Tag("\0table")],
    Discriminator(fleet_form),
]
