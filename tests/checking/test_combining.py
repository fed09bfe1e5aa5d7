"""Tests that the verdict of several inputs depends neither on their order nor on their grouping."""

from itertools import permutations, product

from momlint.checking.verdict import combine, decide
from momlint.findings import Proof, Summary
from momlint.findings.verdict import Property, Status

DELIVERY = frozenset([Property.DELIVERY])
#: A verdict of each kind, from the one that decides the status of a run to the one that never does.
RANKED = [
    (Status.NOT_PROVED, decide(Proof(checked=DELIVERY, violated=DELIVERY), Summary(), [])),
    (Status.UNDECIDED, decide(Proof(checked=DELIVERY), Summary(undecided=1), [])),
    (Status.INCOMPLETE, decide(Proof(), Summary(complete=False), [])),
    (Status.NOT_PROVED, decide(Proof(skipped=DELIVERY), Summary(), [])),
    (Status.PROVED, decide(Proof(checked=DELIVERY, assumed={"login": 2}), Summary(), [])),
    (Status.NOTHING_TO_PROVE, decide(Proof(), Summary(), [])),
]


def test_the_worst_input_decides_in_any_order_and_grouping():
    for ranks in product(range(len(RANKED)), repeat=3):
        verdicts = [RANKED[rank][1] for rank in ranks]
        whole = combine(verdicts)
        assert whole.status is RANKED[min(ranks)][0]
        for first, second, third in permutations(verdicts):
            assert combine([combine([first, second]), third]) == whole
