"""Sends random updates of a StatefulSet to a real API server, and compares its refusals with those of ``--base``."""

import copy
import random

import pytest
import yaml

from tests.deployments.changes.effects.revisions import compared, nats_server
from tests.support.budget import seeds

pytestmark = pytest.mark.slow

CLAIM = ("spec", "volumeClaimTemplates", 0)
CONTAINER = ("spec", "template", "spec", "containers", 0)
#: The valid values of each field. None omits it. Several values are defaults, or are equal in another spelling.
VALUES = {
    ("metadata", "labels"): (None, {"team": "a"}),
    ("spec", "replicas"): (None, 1, 3),
    ("spec", "serviceName"): (None, "", "nats", "peers"),
    ("spec", "podManagementPolicy"): (None, "OrderedReady", "Parallel"),
    ("spec", "minReadySeconds"): (None, 5),
    ("spec", "revisionHistoryLimit"): (None, 10, 3),
    ("spec", "ordinals"): (None, {"start": 1}),
    ("spec", "updateStrategy"): (None, {"type": "OnDelete"}),
    ("spec", "persistentVolumeClaimRetentionPolicy"): (None, {"whenDeleted": "Delete"}),
    ("spec", "selector", "matchLabels", "tier"): (None, "bus"),
    ("spec", "selector", "matchExpressions"): (None, [], [{"key": "app", "operator": "Exists"}]),
    ("spec", "template", "metadata", "labels", "release"): (None, "a"),
    (*CONTAINER, "image"): ("nats:2.10.1", "nats:2.11.0"),
    (*CONTAINER, "env"): (None, [{"name": "TZ", "value": "UTC"}]),
    (*CLAIM, "apiVersion"): (None, "v1"),
    (*CLAIM, "kind"): (None, "PersistentVolumeClaim"),
    (*CLAIM, "status"): (None, {}, {"phase": "Pending"}),
    (*CLAIM, "metadata", "name"): ("data", "store"),
    (*CLAIM, "metadata", "labels"): (None, {}, {"backup": "daily"}),
    (*CLAIM, "metadata", "annotations"): (None, {"note": ""}),
    (*CLAIM, "spec", "accessModes"): (["ReadWriteOnce"], ["ReadWriteOncePod"]),
    (*CLAIM, "spec", "volumeMode"): (None, "Filesystem"),
    (*CLAIM, "spec", "storageClassName"): (None, "", "fast"),
    (*CLAIM, "spec", "resources", "requests", "storage"): ("1Gi", "1024Mi", 1073741824, "1G", "2Gi"),
}


def stateful_set(values):
    manifest = yaml.safe_load(nats_server("2.10.1"))
    for (*parents, key), value in values.items():
        parent = manifest
        for step in parents:
            parent = parent[step] if isinstance(step, int) else parent.setdefault(step, {})
        parent.pop(key, None)
        if value is not None:
            parent[key] = copy.deepcopy(value)
    pod = manifest["spec"]["template"]
    pod["metadata"]["labels"]["tier"] = "bus"
    pod["spec"]["containers"][0]["volumeMounts"][0]["name"] = values[*CLAIM, "metadata", "name"]
    return manifest


def random_update(chance):
    """Return two valid manifests that differ in one to three fields."""
    old = {path: chance.choice(values) for path, values in VALUES.items()}
    paths = chance.sample([*VALUES], chance.randint(1, 3))
    edits = {path: chance.choice([value for value in VALUES[path] if value != old[path]]) for path in paths}
    return stateful_set(old), stateful_set(old | edits)


def test_the_api_server_refuses_the_same_updates(plane, tmp_path):
    refusals, predictions = {}, {}
    for seed in seeds(20):
        before, after = random_update(random.Random(seed))
        changes = compared(tmp_path / str(seed), yaml.safe_dump(before), yaml.safe_dump(after)).changes
        predictions[seed] = any(change.effect == "refused" for change in changes)
        refusals[seed] = plane.update_refusal(before, after) is not None
    assert predictions == refusals
    assert {*refusals.values()} == {True, False}
