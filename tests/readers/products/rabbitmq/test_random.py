"""Compares momlint's loops and copy counts for random RabbitMQ clusters with an independent simulation.

Both the graph engine and the brute-force oracle for bridged topologies run on the topology that the reader builds.
"""

from __future__ import annotations

import random
from collections import Counter

import pytest

from tests.prove.bridged import brute
from tests.readers.products.rabbitmq.model import KEYS, definitions, published, random_clusters
from tests.readers.products.rabbitmq.predictions import Judged, name_of
from tests.support.budget import seeds

A_BLOCK = 20


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(1))
def test_copies_match_the_simulation(block: int) -> None:
    rng = random.Random(f"rabbit {block}")
    seen: Counter[str] = Counter()
    for _ in range(A_BLOCK):
        clusters = random_clusters(rng, one_cluster=rng.random() < 0.3)
        files = definitions(clusters)
        judged = Judged(files)
        for broker, about in clusters.brokers.items():
            for exchange in about.exchanges:
                for key in rng.sample(KEYS, 3):
                    where = (files, broker, exchange, key)
                    expected = published(clusters, broker, exchange, key)
                    topic = f"{exchange}.{key}"
                    found = judged.copies(name_of(clusters, broker), topic)
                    if expected.many and not expected.loops:
                        continue
                    assert (found is None) == expected.loops, where
                    again = brute.published(judged.imported, name_of(clusters, broker), topic)
                    if not again.many:
                        assert again.loops == expected.loops, where
                    if found is None:
                        seen["loops"] += 1
                        continue
                    landed = Counter(
                        {
                            (name_of(clusters, at), f"{'amq.default.' if what == 'queue' else ''}{name}.{key}"): count
                            for (at, what, name), count in expected.landed.items()
                        }
                    )
                    assert found == landed, where
                    assert again.many or again.arrivals == landed, where
                    seen["copies" if max(landed.values(), default=0) > 1 else "single"] += 1
    assert {"copies", "single"} <= set(seen)
    # About one block in four has no loop. The first block has one.
    assert "loops" in seen or block > 0
