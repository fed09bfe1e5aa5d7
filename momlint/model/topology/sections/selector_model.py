"""Defines the selectors of the topology file format. Each one is validated to a string of `selector_text`."""

# pydantic reads annotations at run time; `from __future__ import annotations` would add an `eval` pass.
from typing import TYPE_CHECKING, Annotated, TypeAlias

from pydantic import AfterValidator, Discriminator, Field, Tag, WithJsonSchema

from momlint.model.topology.sections.forms import RANGE, one_or_list_form, selector_form, selector_or_list_form
from momlint.model.topology.sections.kinds import Id, Model, Takes
from momlint.model.topology.sections.selector_text import SelectorList, attribute_selector


class SiteSelectorEntry(Model):
    """Selects the brokers of one site."""

    site: Id = Field(description="The `site` of the brokers. It may use a variable.")


class TagSelectorEntry(Model):
    """Selects the brokers with one tag."""

    tag: Id = Field(description="One of the `tags` of the brokers. It may use a variable.")


def _site_text(entry: SiteSelectorEntry) -> str:
    return attribute_selector("site", entry.site)


def _tag_text(entry: TagSelectorEntry) -> str:
    return attribute_selector("tag", entry.tag)


if TYPE_CHECKING:
    ByName: TypeAlias = str
    BySite: TypeAlias = str
    ByTag: TypeAlias = str
    Selector: TypeAlias = str
    Selectors: TypeAlias = str
else:
    ByName = Annotated[Id, Tag("\0broker")]
    BySite = Annotated[SiteSelectorEntry, AfterValidator(_site_text), Tag("\0site")]
    ByTag = Annotated[TagSelectorEntry, AfterValidator(_tag_text), Tag("\0tag")]
    #: A name, a pattern or an attribute.
    Selector = Annotated[ByName | BySite | ByTag, Discriminator(selector_form), Takes("an id")]
    _Union = Annotated[
        list[Selector],
        Field(min_length=1),
        AfterValidator(SelectorList),
        Tag("\0list"),
        Takes("a list of broker ids, at least one"),
    ]
    #: A selector, or a list of them, where one broker can stand.
    Selectors = Annotated[ByName | BySite | ByTag | _Union, Discriminator(selector_or_list_form), Takes("an id")]

BrokerSelectors = Annotated[list[Selector], Takes("a list of broker ids")]
_VALUES = "a list of values, or a range such as 001..200"
_Range = Annotated[str, Field(pattern=f"^{RANGE}$"), WithJsonSchema({"type": "string", "pattern": f"^{RANGE}$"})]
Values = Annotated[
    Annotated[_Range, Tag("\0one")] | Annotated[list[Id], Field(min_length=1), Tag("\0list")],
    Discriminator(one_or_list_form),
    Takes(_VALUES),
]
Variables = Annotated[dict[Id, Values], Field(min_length=1), Takes("a mapping such as {n: 001..200}")]
