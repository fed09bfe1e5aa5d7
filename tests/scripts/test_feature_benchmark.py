"""The benchmark `features` has every key of a link, a topic and ``failures``, and its files have the right verdicts."""

import pytest

import momlint
from bench.topologies.bench_features import EXEMPT_KEYS, FEATURES, FLEETS, fleet_with, save
from momlint.model.topology.model import TopicEntry
from momlint.model.topology.sections.failures import FailuresEntry, TolerateEntry
from momlint.model.topology.sections.links import ChoiceEntry, FilterEntry, LinkEntry
from momlint.model.topology.sections.protocol_keys import BRIDGED_KEYS, ROUTED_KEYS
from momlint.prove.bridged.failures import tolerated_failures

MODELS = {
    "links": LinkEntry,
    "filter": FilterEntry,
    "choice": ChoiceEntry,
    "topics": TopicEntry,
    "failures": FailuresEntry,
    "tolerate": TolerateEntry,
}
MODEL_KEYS = {
    f"{section}.{field.alias or name}"
    for section, model in MODELS.items()
    for name, field in model.model_fields.items()
}


def keys_of(file):
    links, tolerate = file["links"], file["failures"].get("tolerate")
    entries = {
        "links": links,
        "filter": [entry for link in links for entry in link.get("topics", ())],
        "choice": [link.get("choice") for link in links],
        "topics": file["topics"].values(),
        "failures": [file["failures"]],
        "tolerate": [tolerate],
    }
    keys = set()
    for section, items in entries.items():
        keys.update(f"{section}.{key}" for item in items if isinstance(item, dict) for key in item)
    return keys


def covered_keys(kind):
    return set().union(*(keys_of(fleet_with(name, 3).file) for name in FEATURES if name.startswith(kind)))


def foreign_keys(kind):
    """Return the keys that apply only to the other kind of topology."""
    by_section = ROUTED_KEYS if kind == "bridged" else BRIDGED_KEYS
    keys = {f"{section}.{key}" for section, names in by_section.items() for key in names}
    return keys if kind == "bridged" else keys | {key for key in MODEL_KEYS if key.startswith(("filter.", "choice."))}


@pytest.mark.parametrize("kind", FLEETS)
def test_each_key_has_a_feature_or_a_reason(kind):
    missing = MODEL_KEYS - foreign_keys(kind) - covered_keys(kind) - EXEMPT_KEYS.keys()
    assert not missing, "add a feature to bench/topologies, or a reason to EXEMPT_KEYS"


def test_no_feature_has_an_exempt_key():
    assert not EXEMPT_KEYS.keys() & set().union(*map(covered_keys, FLEETS))


@pytest.mark.release
@pytest.mark.parametrize("name", FEATURES)
def test_only_the_sound_file_is_proved(name, tmp_path):
    for has_mistake in (False, True):
        fleet = fleet_with(name, 9, has_mistake=has_mistake)
        path = save(fleet, tmp_path)
        config = tmp_path / "momlint.toml" if fleet.rules else None
        report = momlint.check_text(path.read_text(encoding="utf-8"), path.name, config=config)
        assert (report.verdict.status is momlint.Status.PROVED) != has_mistake


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "asks_solver"), [(500, True), (5, False)])
def test_a_fleet_with_many_choices_gets_no_costly_second_opinion(limit, asks_solver, tmp_path, monkeypatch):
    opened, open_query = [], tolerated_failures.Suspects._open
    monkeypatch.setattr(tolerated_failures, "MAX_CONFIRMED_CHOICES", limit)
    monkeypatch.setattr(tolerated_failures.Suspects, "_open", lambda self: opened.append(self) or open_query(self))
    path = save(fleet_with("bridged/choice", 9), tmp_path)
    assert momlint.check_text(path.read_text(encoding="utf-8"), path.name).verdict.status is momlint.Status.PROVED
    assert bool(opened) == asks_solver
