"""Write the scripts of ``momlint render --to smt2`` in which the solver derives the paths itself.

They cover what the scripts over the overlay's next hops lack: budgets, ties and the other uplinks.
"""

from __future__ import annotations

from collections.abc import Container, Iterator

from momlint.analysers.routed.budgets.model import BudgetModel, UplinkGoal
from momlint.analysers.routed.smt.budgets import BudgetScript
from momlint.analysers.routed.smt.delivery import demands_of, loss_scripts
from momlint.analysers.routed.smt.scripts import CommentNames
from momlint.analysers.routed.smt.uplinks import UplinkScript, queries_of
from momlint.model.topology.uplinks import needs_each_uplink, required_topics, topics_with_several_uplinks


def derived_scripts(model: BudgetModel, dests: Container[int]) -> Iterator[str]:
    """Yield the scripts for the messages to some brokers. Each is satisfiable only if a requirement does not hold."""
    topology = model.topology
    names = CommentNames([broker.id for broker in topology.brokers])
    has_uplink_choice = needs_each_uplink(topology)
    if has_uplink_choice or (model.computes_routes and not model.replaces_tables):
        yield from (script.text(names) for script in loss_scripts(model, demands_of(topology)) if script.dest in dests)
    for dest, served in model.by_destination.items():
        if dest in dests:
            yield BudgetScript(model, dest, served, any_uplink=True).text(names)
    if not has_uplink_choice:
        return
    topics = topics_with_several_uplinks(topology)
    goals = [UplinkGoal(topic) for topic in topics]
    goals += (UplinkGoal(budget.topic, budget) for budget in model.budgets if budget.topic in topics)
    for query, (goal, *_) in queries_of(model, goals).items():
        script = UplinkScript(model, query, dests)
        if script.ends:
            yield script.text(names, required_topics(topology)[goal.topic].name)
