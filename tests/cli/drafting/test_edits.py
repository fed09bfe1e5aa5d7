"""Tests that drafted requirements catch random edits that break a delivery."""

import pytest

from tests.cli.drafting.trials import trial
from tests.support.budget import seeds

#: A binding of `#` beside a narrower one at another broker, and a queue filter that changes from `>` to `*`.
HARD_SEEDS = (10_101, 10_079)


@pytest.mark.slow
@pytest.mark.parametrize("seed", [*seeds(1), *HARD_SEEDS])
def test_an_edit_that_loses_a_delivery_fails_the_check(seed, tmp_path):
    assert trial(seed, tmp_path).is_caught
