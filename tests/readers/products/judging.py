"""Counts the copies of a message in the topology that broker files describe, for comparison with simulations."""

from __future__ import annotations

from momlint.model.bridged.network import BridgedNetwork, net_of
from momlint.prove.bridged.graph.copies import compute_outcome
from momlint.prove.bridged.graph.topic_classes import Classes
from momlint.solvers.bridged.copies import decide
from tests.prove.bridged.engines import by_graph, by_smt, holds
from tests.readers.products.loading import load_files
from tests.tools.flow.traced import traced


def net_of_files(files: dict[str, str], kind: str) -> BridgedNetwork:
    """Return the topology of the files, and assert that reading them gives only notes."""
    loaded = load_files({file: text.encode() for file, text in files.items()}, kind)
    assert [
        problem for problem in loaded.problems if problem.code not in ("MOM803", "MOM804", "MOM814", "MOM816")
    ] == [], loaded.problems
    assert loaded.topology is not None
    return net_of(loaded.topology)


def copies(
    net: BridgedNetwork, origin: str, topic: str, *, twice: bool = False
) -> tuple[str, dict[tuple[str, str], int]]:
    """Return ``ends``, ``loops`` or ``grows`` for a message. If it ends, also return its copies by (broker, topic).

    With `twice`, also assert that ``trace`` and the SMT engine agree.
    """
    broker = net.names.index(origin)
    classes = Classes(net)
    tokens = net.language.tokens(topic)
    (found,) = [topic_class for topic_class in classes.of(broker) if holds(classes, topic_class, tokens)]
    if compute_outcome(net, found).growth:
        return "grows", {}
    loops, arrivals = by_graph(net, found, tokens)
    if twice:
        assert traced(net, origin, topic) == (None if loops else arrivals)
        assert decide(net, found).loops == loops
        assert loops or by_smt(net, found, tokens)[1] == arrivals
    return ("loops", {}) if loops else ("ends", arrivals)
