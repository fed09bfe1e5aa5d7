"""Applies series of changed designs, some with a planted fault, to real brokers that hold messages."""

import pytest

from tests.brokers.trials.cases import Edit, side_by_side
from tests.brokers.trials.change_cases import Series, series_outcome
from tests.brokers.trials.change_history import History
from tests.brokers.trials.change_series import random_series
from tests.brokers.trials.trial import PRODUCTS
from tests.support.budget import seeds

pytestmark = pytest.mark.slow

OPEN_BRIDGE = """
momlint: 1
routing: {product: mosquitto}
brokers: [shop, hub]
links: [{from: shop, to: hub, topics: ["sales/#"], durable: true}]
topics:
  "sales/eu/#": {publishers: [shop], subscribers: [hub], durable: true}
"""
NARROW_BRIDGE = (
    OPEN_BRIDGE.replace('["sales/#"]', '["sales/eu/#"]') + '  "sales/us/#": {publishers: [shop], never: [hub]}'
)
OPEN_LEAF = """
momlint: 1
routing: {product: nats}
brokers: {shop: {}, hub-1: {cluster: hub}}
links: [{between: [shop, hub], kind: leaf, durable: true}]
topics:
  "sales.>": {publishers: [shop], subscribers: [hub], replicas: 1, durable: true}
"""
OPEN_FEDERATION = """
momlint: 1
routing: {product: rabbitmq}
brokers: [shop, hub]
links: [{from: shop, to: hub, kind: federation, topics: ["sales.#"], durable: true}]
topics:
  "sales.eu.#": {publishers: [shop], subscribers: [hub], durable: true}
"""
NARROW_FEDERATION = (
    OPEN_FEDERATION.replace('["sales.#"]', '["sales.eu.#"]') + '  "sales.us.#": {publishers: [shop], never: [hub]}'
)
NO_LABELS = Edit("compose.yaml", r" *labels: .*\n", "")
NEW_SESSION = Edit("shop/*.conf", r"(?m)^connection .*$", r"\g<0>\nlocal_clientid renamed")
NEW_VOLUME = Edit("compose.yaml", "hub-1-data", "empty-data")
#: Each series, with the stage and the kind of the fault that the trial must report.
PLANTED = {
    "missing-label": (Series([OPEN_BRIDGE, NARROW_BRIDGE], [NO_LABELS, NO_LABELS]), ("change", "leaked")),
    "renamed-session": (Series([OPEN_BRIDGE, NARROW_BRIDGE], [None, NEW_SESSION]), ("count", "stranded")),
    "lost-stream": (Series([OPEN_LEAF, OPEN_LEAF], [None, NEW_VOLUME]), ("count", "repeated")),
}
SOUND = {
    "narrowed-bridge": Series([OPEN_BRIDGE, NARROW_BRIDGE], most=0),
    **{f"mosquitto-{seed}": Series(f"mosquitto:{seed}", interrupts=True) for seed in seeds(1, first=5)},
    **{f"nats-{seed}": Series(f"nats:{seed}", most=0, interrupts=True) for seed in seeds(1, first=4)},
}


@pytest.fixture(scope="module")
def trials(request):
    cases = {name: series for name, (series, _) in PLANTED.items()} | SOUND
    with side_by_side(request, cases, run=series_outcome) as started:
        yield started


def assert_whole(outcome, refused):
    assert (outcome.fault, refused) == (None, [])
    assert sum(start.waiting for start in outcome.starts) > 0


@pytest.mark.parametrize("name", PLANTED)
@pytest.mark.sample(1)
def test_the_trial_reports_a_planted_fault(name, trials):
    stage, kind = PLANTED[name][1]
    fault = trials[name].result()[0].fault
    assert fault is not None
    assert fault.stage.startswith(stage), fault
    assert fault.kind == kind, fault


@pytest.mark.release
def test_the_trial_reports_a_job_that_removes_nothing(tmp_path):
    nothing_retired = Edit("*/retired.json", r' *\{"kind".*\n', "")
    outcome, _ = series_outcome(Series([OPEN_FEDERATION, NARROW_FEDERATION], [None, nothing_retired]), tmp_path)
    assert outcome.fault is not None
    assert outcome.fault.kind == "leaked", outcome.fault


@pytest.mark.parametrize("name", SOUND)
@pytest.mark.sample(2)
def test_running_brokers_follow_their_design(name, trials):
    outcome, _ = trials[name].result()
    assert outcome.fault is None
    assert outcome.starts


@pytest.mark.release
@pytest.mark.lengthy
@pytest.mark.parametrize("product", PRODUCTS)
def test_the_ordinary_changes_are_applied_by_jobs_that_are_killed_half_way(product, tmp_path):
    outcome, refused = series_outcome(Series(f"named:{product}", interrupts=True), tmp_path)
    assert_whole(outcome, refused)
    assert any(start.interruptions for start in outcome.starts)


@pytest.mark.release
@pytest.mark.lengthy
@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.parametrize("folder", ["pair", "starter"])
def test_a_folder_of_0_11_keeps_its_messages_and_loses_its_logins(folder, product, tmp_path):
    assert_whole(*series_outcome(Series(f"{folder}:{product}"), tmp_path))


@pytest.mark.release
@pytest.mark.lengthy
@pytest.mark.parametrize("product", PRODUCTS)
def test_four_in_five_random_changes_are_applied(product, tmp_path_factory):
    changes = []
    for seed in seeds(20):
        history = History(tmp_path_factory.mktemp(product))
        random_series(history, product, seed)
        changes += history.changes
    assert 5 * len([change for change in changes if change.refusal]) <= len(changes)
