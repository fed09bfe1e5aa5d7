"""MOM401: report two colours that describe the same failure, or one colour that merges separate failures."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft, RelatedDraft


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per duplicate colour and one per colour that merges separate failures."""
    topology = context.topology
    if not topology.colours_declared:
        return
    for index, earlier in context.repeated_colours.items():
        colour, other = topology.colours[index], topology.colours[earlier]
        failure = context.failure_words(colour.failed_links, colour.failed_brokers)
        yield Draft(
            "MOM401",
            colour.place,
            phrase("equal-colours", name=other.name, colour=colour.name, what=failure),
            label="duplicate failure scenario",
            help="remove one of them: brokers that learn of a failure must all use the same routes",
            related=[RelatedDraft(other.place, f"scenario `{other.name}` already covers this failure")],
            data={"colour": colour.name, "other": other.name},
            about=[frozenset({("repeated-colour", index)})],
        )
    for index, parts in context.merged_colours:
        colour = topology.colours[index]
        yield Draft(
            "MOM401",
            colour.place,
            phrase("merged-colours", colour=colour.name, parts=listed(parts)),
            label="`tolerate` covers each of these failures separately",
            help="declare a scenario for each of these failures",
            data={"colour": colour.name, "failures": parts},
            about=[
                *(frozenset({("merged-failure", "link", link)}) for link in colour.failed_links),
                *(frozenset({("merged-failure", "broker", broker)}) for broker in colour.failed_brokers),
            ],
        )
