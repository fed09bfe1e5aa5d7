"""The rules that read only the topology. The routed and the bridged analyser both run them.

Each rule in ``rules/topology/`` is a ``find_*`` module with ``find(topology) -> Iterator[Draft]``. Start with
`find_isolated_broker`, which is the simplest.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Final

from momlint.analysers.catalogue import Check, rule_names

if TYPE_CHECKING:
    from momlint.analysers.custom_rules.form import CustomRule
    from momlint.findings import Draft
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topology

FAMILY: Final = "topology"
#: These are no faults of a bridged topology. Its brokers serve their own clients without links (MOM203 and MOM204),
#: and ``publications`` and ``subscriptions`` can supply the ends that an entry of ``topics`` lacks (MOM201 and MOM202).
ONLY_ROUTED: Final = frozenset({"MOM201", "MOM202", "MOM203", "MOM204"})


def checks_of(topology: Topology) -> Iterator[tuple[str, Check]]:
    """Yield the code and the ``find`` function of each rule that applies to a topology."""
    for name in rule_names():
        if name.family == FAMILY and not (topology.protocol == "relay" and name.code in ONLY_ROUTED):
            yield name.code, name.check(__name__)


def empty_promises(
    loaded: LoadedTopology, policies: Sequence[CustomRule], enabled: Sequence[CustomRule]
) -> Iterator[Draft]:
    """Yield the findings about the requirements that check nothing, or less than their author means.

    These rules about the input run before any analyser. `enabled` has the `policies` that apply to the file.
    """
    topology = loaded.topology
    assert topology is not None
    if any(source.file not in loaded.kinds for source, _ in loaded.documents):
        from momlint.model.topology.empty_values import find_empty_values

        yield from find_empty_values(loaded)
    if topology.topics or topology.tolerate or topology.takeover:
        from momlint.analysers.broker_losses import BrokerLosses
        from momlint.model.topology.empty_requirements import find_empty_requirements

        has_configuration = loaded.configuration is not None
        yield from find_empty_requirements(
            topology, loaded.origins, BrokerLosses(topology).may_lose, has_configuration=has_configuration
        )
    if topology.specs:
        from momlint.analysers.temporal.premises import find_impossible_premises

        yield from find_impossible_premises(topology)
    if loaded.origins.wanted_labels or loaded.origins.members or topology.groups or policies:
        from momlint.analysers.checks.misspelt_labels import find_misspelt_labels

        yield from find_misspelt_labels(loaded, policies, enabled)
