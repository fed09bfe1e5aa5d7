"""The broker rules that apply to every product. Each is a pure function of the linked network.

Start with `checked`, which runs them all. ``hops`` checks the conditions of each link, and ``applications`` those of
each client. Each ``find_*.py`` module has a ``find(network) -> Iterator[Problem]``, and is discovered by its name.
"""

from __future__ import annotations

import importlib
import pkgutil
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cache

from momlint.base.loading import load
from momlint.findings import Problem
from momlint.model.network.clusters import clusters_of
from momlint.model.network.network import Network
from momlint.readers.checks.applications import judge_applications
from momlint.readers.checks.hops import judge, problems_of
from momlint.readers.checks.hops.advertising import dead_end_problems


@cache
def _checks() -> list[Callable[[Network], Iterator[Problem]]]:
    names = sorted(module.name for module in pkgutil.iter_modules(__path__) if module.name.startswith("find_"))
    return [importlib.import_module(f"{__name__}.{name}").find for name in names]


def checked(network: Network) -> Network:
    """Return the network with the problems that the checks find, and without the gaps that cannot matter."""
    network = replace(network, clusters=tuple(clusters_of(network)))
    network = replace(network, outcomes=judge(network))
    faults: tuple[Problem, ...] = ()
    if network.attached.applications:
        hops, faults = judge_applications(network)
        network = replace(network, client_hops=hops)
    problems = [
        *network.problems,
        *problems_of(network.outcomes),
        *(problem for find in _checks() for problem in find(network)),
        *faults,
        *dead_end_problems(network),
    ]
    if any(broker.separate_replicas for broker in network.brokers.values()):
        from momlint.readers.checks.separate_replicas import replica_problems

        problems += replica_problems(network)
    # Brokers that run the same file have the same problems.
    unique = {(problem.code, problem.file, problem.span, problem.message): problem for problem in problems}
    network = replace(network, problems=tuple(unique.values()))
    for review in dict.fromkeys(broker.family.review for broker in network.brokers.values()):
        if review is not None:
            network = load(review)(network)
    return network
