"""``tolerate`` covers a colour if some tolerated failure stops exactly its links and brokers."""

import random
from itertools import combinations

import pytest

from momlint.model.routed.arcs import Elements
from momlint.model.topology.tolerated import Tolerate
from tests.support.budget import seeds


def subsets(items, most):
    return [chosen for size in range(most + 1) for chosen in combinations(items, size)]


@pytest.mark.parametrize("seed", seeds(20))
def test_the_search_agrees_with_a_list_of_all_tolerated_failures(seed):
    rng = random.Random(seed)
    groups = [(rng.sample(range(4), rng.randint(0, 3)), rng.sample(range(3), rng.randint(0, 2))) for _ in range(4)]
    elements = Elements(links=4, brokers=3, groups=tuple(groups))
    tolerate = Tolerate(links=rng.randint(0, 2), brokers=rng.randint(0, 1), groups=rng.randint(0, 2))
    tolerated = [elements.kills(failure) for size in range(6) for failure in elements.failures(tolerate, size)]
    for links in subsets(range(4), 4):
        for brokers in subsets(range(3), 3):
            assert elements.promises(tolerate, links, brokers) == ((set(links), set(brokers)) in tolerated)


def test_many_groups_need_no_guess():
    """A search through all sets of three groups would need over a million steps."""
    groups = tuple(((link,), ()) for link in range(200))
    assert not Elements(links=200, brokers=0, groups=groups).promises(Tolerate(groups=3), range(200), ())
