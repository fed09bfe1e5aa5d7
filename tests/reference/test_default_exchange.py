"""Compares `check` with the reference for topics that go straight to a queue."""

import random

import pytest
import yaml

import momlint
from tests.reference import default_exchange
from tests.support.budget import seeds


@pytest.mark.parametrize("seed", seeds(60))
@pytest.mark.sample(11)
def test_a_queue_is_proved_only_if_its_one_reader_leads_to_the_subscriber(seed):
    document = default_exchange.generate(random.Random(seed))
    report = momlint.check_text(yaml.safe_dump(document))
    is_stated = default_exchange.states_its_choices(document)
    assert (report.verdict.status == "proved") == (is_stated and default_exchange.holds(document))
    assert ("readers-share-queue" in {finding.reason for finding in report.findings}) == (not is_stated)
