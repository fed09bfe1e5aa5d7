"""Find the config lines that a delivery depends on, using unsatisfiable cores.

Each line is an assumption in the formula "the message does not arrive". The solver variable ``r3`` stands for route 3,
``k3`` for link 3, and ``b3`` for broker 3.
"""

from __future__ import annotations

from functools import partial
from typing import Any

from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW
from momlint.analysers.routed.why.graph import Dependencies
from momlint.analysers.routed.why.question import WhyQuery
from momlint.analysers.solving.cores import CoreSolver
from momlint.analysers.solving.limits import SolverLimits
from momlint.base.rendering import template


def dependencies(question: WhyQuery, limits: SolverLimits) -> Dependencies | None:
    """Return the routes and links that a delivery depends on, or None if the message does not arrive.

    The lines in an unsatisfiable core guarantee delivery. Each one is either essential or one of several alternatives.
    A mix of static routes and computed next hops is not supported. Raises `momlint.analysers.solving.limits.GaveUp`.
    """
    steps = _steps(question)
    rows = sorted({step["row"] for step in steps if step["row"]})
    links = sorted({link for step in steps for link in step["links"]})
    names = rows + links
    render = partial(
        template("smt/why.smt2.j2").render,
        title=f"{question.source} to {question.dest} in colour {question.colour}",
        brokers=[f"b{broker}" for broker in range(question.overlay.n)],
        lines=names,
        source=f"b{question.source}",
        dest=f"b{question.dest}",
        steps=steps,
    )
    solver = CoreSolver(render(kept=()), limits)
    core = solver.core(names)
    if core is None:
        return None
    # A line is essential if all the other lines together do not guarantee delivery.
    with_others = CoreSolver(render(kept=sorted(set(names).difference(core))), limits)
    essential = [line for line in core if with_others.core([name for name in core if name != line]) is None]
    for line in [name for name in core if name not in essential]:
        # z3 does not guarantee a minimal core.
        core = solver.core([name for name in core if name != line]) or core
    in_core = set(core) - set(essential)
    either = [step["links"] for step in steps if question.basis == "rows" and not in_core.isdisjoint(step["links"])]
    return Dependencies(
        tuple(int(line[1:]) for line in essential if line[0] == "r"),
        tuple(sorted(int(line[1:]) for line in essential if line[0] == "k")),
        tuple(sorted(tuple(int(link[1:]) for link in links) for links in either)),
    )


def _steps(question: WhyQuery) -> list[dict[str, Any]]:
    """Return the possible forwarding steps from each broker: its configured route, or else every live link."""
    steps: list[dict[str, Any]] = []
    if question.basis == "rows":
        for loc in filter(question.passes, range(question.overlay.n)):
            hop, row = question.entry(loc)
            links = question.live.get((loc, hop), ()) if hop != NO_HOP else ()
            if loc != question.dest and links:
                steps.append(_step(loc, hop, links, row))
        return steps
    for (tail, head), links in sorted(question.live.items()):
        if tail != question.dest and question.passes(tail) and (head == question.dest or question.passes(head)):
            steps.append(_step(tail, head, links, NO_ROW))
    return steps


def _step(tail: int, head: int, links: tuple[int, ...], row: int) -> dict[str, Any]:
    return {
        "tail": f"b{tail}",
        "head": f"b{head}",
        "row": f"r{row}" if row != NO_ROW else "",
        "links": [f"k{link}" for link in links],
    }
