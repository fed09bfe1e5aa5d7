"""An import ignores edits of queues and exchanges, and deletes nothing. `tests/brokers/test_changes.py` confirms it."""

import pytest

from momlint.deployments.changes.effects.records import Persistence
from tests.deployments.changes.effects.revisions import (
    COMPOSE,
    binding_entry,
    compared,
    exchange_entry,
    importing,
    queue_entry,
    shovel_entry,
)

pytestmark = pytest.mark.slow

QUORUM = {"x-queue-type": "quorum"}


def queues(compose=COMPOSE, settings="", **keys):
    return importing(compose, settings, queues=[queue_entry("warp", **keys)])


def bound(key, destination="warp"):
    bindings = [binding_entry("cloth", destination, key)]
    return importing(queues=[queue_entry("warp")], exchanges=[exchange_entry("cloth")], bindings=bindings)


def shovels(name="move", target="weft"):
    return importing(parameters=[shovel_entry(name, "warp", target)])


NO_VOLUME = COMPOSE.replace("    - data:/var/lib/rabbitmq\n", "")
NO_HOST_NAME = COMPOSE.replace("    hostname: loom\n", "")
IN_FOLDER = COMPOSE.replace("- data:", "- ./data:")
CLEAR = {"clear.sh": "#!/bin/sh\ndocker compose exec loom rabbitmqctl clear_parameter shovel move\n"}
CASES = {
    "queue type": (queues(), queues(arguments=QUORUM), "ignored"),
    "default queue type": (queues(), queues(settings="default_queue_type = quorum\n"), "unchecked ignored"),
    "stated default": (queues(), queues(arguments={"x-queue-type": "classic"}), ""),
    "transient queue": (queues(durable=False), queues(), ""),
    "no volume": (queues(NO_VOLUME), queues(NO_VOLUME, arguments=QUORUM), ""),
    "first volume": (queues(NO_VOLUME), queues(arguments=QUORUM), ""),
    "other volume": (queues(), queues(COMPOSE.replace("data:", "data2:"), arguments=QUORUM), "replaced"),
    "same folder": (queues(IN_FOLDER), queues(IN_FOLDER, arguments=QUORUM), "ignored"),
    "other folder": (queues(IN_FOLDER), queues(IN_FOLDER.replace("./data", "./new"), arguments=QUORUM), "replaced"),
    "no host name": (queues(NO_HOST_NAME), queues(NO_HOST_NAME, arguments=QUORUM), ""),
    "other host name": (queues(), queues(COMPOSE.replace("name: loom", "name: mill"), arguments=QUORUM), "replaced"),
    "unknown argument": (queues(), queues(arguments={"x-queue-type": "${TYPE}"}), "unchecked"),
    "binding key": (bound("a"), bound("b"), "left-behind"),
    "unknown binding key": (bound("a"), bound("${KEY}"), ""),
    "binding without a queue": (bound("a", "wrap"), bound("a"), ""),
    "shovel name": (shovels(), shovels("new"), "left-behind"),
    "shovel target": (shovels(), shovels(target="spare"), ""),
    "cleared shovel": (shovels(), shovels("new") | CLEAR, ""),
    "broken file": (shovels(), shovels() | {"definitions.json": "{"}, "unchecked"),
    "removed broker": (shovels(), {}, "removed"),
}


@pytest.mark.parametrize(("old", "new", "effect"), CASES.values(), ids=CASES)
def test_the_effect_of_an_edit(tmp_path, old, new, effect):
    changes, state = compared(tmp_path, old, new)
    assert [change.effect for change in changes] == effect.split()
    assert bool(state.kept) == effect.endswith(("ignored", "left-behind"))


def test_a_file_without_a_container_changes_no_state(tmp_path):
    old, new = ({"definitions.json": shovels(name)["definitions.json"]} for name in ("move", "new"))
    (change,), state = compared(tmp_path, old, new)
    assert change.persistence is Persistence.UNKNOWN
    assert not state.kept


def test_the_delete_command_quotes_the_name(tmp_path):
    (change,) = compared(tmp_path, shovels("a; b"), shovels()).changes
    assert change.old.delete_command == "rabbitmqctl clear_parameter -p / shovel 'a; b'"
