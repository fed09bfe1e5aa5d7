"""Render routing queries as SMT-LIB text."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from momlint.analysers.routed.smt.encode import cuts, template_of, walks
from momlint.analysers.routed.smt.entries import EntryGraph
from momlint.analysers.routed.smt.script_data import CutScript, PathScript
from momlint.base.rendering import template

if TYPE_CHECKING:
    from collections.abc import Iterator

    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.questions.question import RoutingQuery


@dataclass(frozen=True, slots=True)
class CommentNames:
    """The broker and colour names for a script's comments. Numeric ids are used if there are no names."""

    broker_names: Sequence[str] = ()
    colour_names: Sequence[str] = ()
    title: str = ""

    @property
    def brokers(self) -> list[tuple[int, str]]:
        """Return the (id, name) of each named broker."""
        return [(i, _comment(name)) for i, name in enumerate(self.broker_names)]

    def broker(self, broker: int) -> str:
        """Return a broker's name, or its symbol if it has none."""
        return _comment(self.broker_names[broker]) if self.broker_names else f"b{broker}"

    def colour(self, colour: int) -> str:
        """Return a colour's label."""
        return f"colour {_comment(self.colour_names[colour]) if self.colour_names else colour}"

    def plain(self, colours: Sequence[int]) -> str:
        """Return the colours' labels, separated by commas."""
        return ", ".join(self.colour(colour) for colour in colours)


def _comment(text: str) -> str:
    """Make text safe for a comment by removing line breaks and unprintable characters."""
    return "".join(character if character.isprintable() else "�" for character in " ".join(text.split()))


def render(
    overlay: Overlay,
    question: RoutingQuery,
    *,
    brokers: Sequence[str] = (),
    colours: Sequence[str] = (),
    title: str = "",
    cores: bool = True,
) -> str:
    """Render a query as an SMT-LIB 2 script with one check-sat per destination.

    The query holds if all are unsat.

    `brokers` and `colours` give the names by id for the comments, and `title` is a one-line heading. With `cores`,
    assertions are named so that an unsat core lists the routing entries that the proof needs: ``hop_2_to_5``,
    ``hop_2_to_5_in_3`` in colour 3, and ``link_2_4_to_5`` for ``connected``. An empty query has no check-sat. Raises
    `ValueError` for a missing hop bound.
    """
    names = CommentNames(brokers, colours, _comment(title) or "broker network")
    encode = cuts if question.kind == "connected" else walks
    return template(template_of(question, overlay.n)).render(
        sections=list(encode(overlay, question, together=False)), brokers=range(overlay.n), names=names, named=cores
    )


def sections_of(overlay: Overlay, question: RoutingQuery) -> Iterator[EntryGraph | PathScript | CutScript]:
    """Split a query into batches, one per solver script."""
    if question.kind == "connected":
        yield from cuts(overlay, question)
        return
    for section in walks(overlay, question):
        yield EntryGraph(section) if section.bound is None else section


def bare(n: int, section: EntryGraph | PathScript | CutScript) -> str:
    """Render one batch for a network of `n` brokers, without comments or names."""
    if isinstance(section, EntryGraph):
        return template("smt/entries.smt2.j2").render(s=section)
    name = "smt/cut.smt2.j2" if isinstance(section, CutScript) else "smt/bounded.smt2.j2"
    return template(name).render(sections=(section,), brokers=range(n), names=None, named=False)
