"""MOM402: report failures that `tolerate` covers but that have no colour.

Routes that heal need none: `recovery.implied` checks their tolerated failures.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import TYPE_CHECKING

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.recovery.colours import MAX_COLOURS, FailedElements, count_tolerated, groups_of, tolerated
from momlint.base.phrasing import counted, joined, phrase, reworded
from momlint.findings import Draft
from momlint.model.topology.resolved import Tolerate

if TYPE_CHECKING:
    from momlint.findings import Subject
    from momlint.model.topology.resolved import Tolerate

#: The maximum number of failures listed in the message and in the finding's data.
SHOWN, DATA = 3, 100


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding at ``tolerate`` that lists the first failures without a colour and counts the rest.

    The check is skipped if a colour refers to an undeclared element, because that colour may be the missing one. With
    recovery tables, normal operation always needs a colour too.
    """
    topology = context.topology
    has_rows = topology.recovery_rows is not None or topology.recovery_file is not None
    tolerate = topology.tolerate
    if tolerate is None or not context.is_whole("failures.tolerate"):
        if not has_rows:
            return
        tolerate = Tolerate()
    if not topology.needs_all_colours or not context.is_whole("links", "brokers", "groups", "failures.colours"):
        return
    draft = _unreported(context, tolerate, lambda _: False)
    if draft is not None:
        yield replace(draft, without=partial(_unreported, context, tolerate))


def _unreported(context: CheckContext, tolerate: Tolerate, is_reported: Callable[[Subject], bool]) -> Draft | None:
    """Report the tolerated failures that have no declared scenario, unless MOM401 already covers them."""
    topology = context.topology
    has_rows = topology.recovery_rows is not None or topology.recovery_file is not None
    declared = {FailedElements(colour.failed_links, colour.failed_brokers) for colour in topology.colours}
    # Treat a failure as declared if MOM401 reports a scenario that merges it with others.
    for index, _ in context.merged_colours:
        merged = topology.colours[index]
        declared.update(
            FailedElements((link,), ()) for link in merged.failed_links if is_reported(("merged-failure", "link", link))
        )
        declared.update(
            FailedElements((), (broker,))
            for broker in merged.failed_brokers
            if is_reported(("merged-failure", "broker", broker))
        )
    groups = groups_of(topology)
    number = count_tolerated(len(topology.links), len(topology.brokers), tolerate, len(groups))
    # Stop one past the colour limit. By then some failure must lack a colour, and there are too many to list.
    wanted = islice(tolerated(len(topology.links), len(topology.brokers), tolerate, groups), MAX_COLOURS + 1)
    # Without recovery tables, normal operation is checked even if it has no colour.
    lacking = [failure for failure in wanted if failure not in declared and (has_rows or any(failure))]
    if not lacking:
        return None
    rest = max(0, number - MAX_COLOURS - 1)
    names = tuple(context.failure_words(*failure) for failure in lacking[:DATA])
    total = len(lacking) + rest
    shown = list(names[:SHOWN])
    if total > len(shown):
        shown.append(f"{'at least ' if rest else ''}{total - len(shown):,} more")
    has_tolerate = topology.tolerate is not None and "failures.tolerate" in topology.section_places
    if not has_tolerate or (total == 1 and not any(lacking[0])):
        return Draft(
            "MOM402",
            topology.section_places["failures.colours"],
            phrase("no-normal-colour"),
            label="each of these scenarios contains a failure",
            help="add a scenario for normal operation (an empty list), and routes for it",
            data={"failures": names, "count": total},
        )
    return Draft(
        "MOM402",
        context.tolerate_place.entry,
        phrase(
            "failures-without-colour",
            failures=reworded(counted(total, "tolerated failure"), counted(total, "promised failure")),
            verb="has" if total == 1 else "have",
            shown=joined(shown),
        ),
        label="required here",
        help="run `momlint plan` to generate the scenarios and their routes, or lower `tolerate`",
        data={"failures": names, "count": total},
    )
