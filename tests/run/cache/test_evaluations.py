"""A check evaluates only the scripts that an edit touches. `check` compares each report with an uncached one."""

import random
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from momlint.base.tracing import STORE
from momlint.readers.formats.scripts.shell.interpreter import Interpreter
from momlint.run.cache.snapshots import QuotedSources, restored
from momlint.run.cache.steps import MALFORMED
from tests.run.cache.cached_runs import LISTENER, mutate, write
from tests.support.budget import seeds

WORD = "qzvxkwjh"
POD = """apiVersion: v1
kind: Pod
metadata: {name: mq}
spec:
  containers: [{name: mq, image: "rabbitmq:4", env: [{name: RABBITMQ_DEFAULT_VHOST, value: "${VHOST}"}]}]
"""
SCRIPTS = {
    "shovel/compose.yaml": "services:\n  mq: {image: 'rabbitmq:4', container_name: mq}\n",
    "shovel/values.sh": f"WORD={WORD}\nTARGET=jobs\n",
    "shovel/link.sh": r"""#!/bin/bash
. ./values.sh
[ -f ./local.sh ] && . ./local.sh
docker exec mq rabbitmqctl set_parameter shovel s "{\"src-uri\": \"amqp://app:$WORD@mq\", \"src-queue\": \"jobs\",
  \"dest-uri\": \"amqp://mq\", \"dest-queue\": \"$TARGET\"}"
""",
    "edge/compose.yaml": """services:
  edge:
    image: eclipse-mosquitto
    volumes: ['./start.sh:/start.sh']
    entrypoint: [sh, /start.sh]
""",
    "edge/start.sh": f"""#!/bin/sh
login() {{ curl -u "admin:$1" https://hub.example.org/ready; }}
printf 'connection up\\naddress hub.example.org\\n' > /tmp/m.conf
login {WORD}; echo 'topic a/#/b out' >> /tmp/m.conf
exec mosquitto -c /tmp/m.conf
""",
    "pods/mq.yaml": POD,
    "pods/deploy.sh": "#!/bin/sh\nVHOST=shop envsubst < mq.yaml | kubectl apply -f -\n",
}


@pytest.fixture
def evaluated(check, monkeypatch):
    """The folders of the scripts that the runs with a cache have evaluated."""
    write(SCRIPTS)
    folders, evaluate = set(), Interpreter.evaluate

    def counted(shell, script):
        if STORE.get():
            folders.add(script.pieces[0].source.folder)
        return evaluate(shell, script)

    monkeypatch.setattr(Interpreter, "evaluate", counted)
    return folders


@pytest.mark.parametrize(
    ("edit", "touched"),
    [
        ({"c.conf": LISTENER + "\n"}, set()),
        ({"shovel/values.sh": f"WORD={WORD}\nTARGET=done\n"}, {"shovel"}),
        ({"shovel/local.sh": "TARGET=done\n"}, {"shovel"}),
        ({"edge/start.sh": SCRIPTS["edge/start.sh"].replace("a/#/b", "a/#")}, {"edge"}),
        ({"pods/mq.yaml": POD.replace("name: mq", "name: broker")}, {"pods"}),
    ],
)
@pytest.mark.sample(2)
def test_an_edit_repeats_only_the_scripts_that_read_the_file(check, evaluated, edit, touched):
    check()
    assert evaluated == {"shovel", "edge", "pods"}
    evaluated.clear()
    write(edit)
    check()
    assert not check.hit
    assert evaluated == touched


def test_a_variable_repeats_the_scripts(check, evaluated):
    check()
    evaluated.clear()
    check("--var", "TARGET=done")
    assert evaluated == {"shovel", "edge", "pods"}


def test_the_images_setting_repeats_the_scripts(check, evaluated):
    write({"momlint.toml": 'images."acme/bus" = "application"'})
    check()
    evaluated.clear()
    write({"momlint.toml": 'images."acme/bus" = "rabbitmq:4"'})
    check()
    assert evaluated == {"shovel", "edge", "pods"}


def test_a_stored_script_still_masks_its_password(check, evaluated):
    check()
    # Another option repeats the checks of the deployments.
    output = str(check("--ignore", "MOM816"))
    assert "a/#/b" in output
    assert "login " in output
    assert WORD not in output


@pytest.mark.parametrize(
    ("conversion", "password"),
    [("cat", WORD), ("tr a-z A-Z", WORD.upper()), ("rev", WORD[::-1]), ("tr q y", "y" + WORD[1:])],
)
def test_the_cache_holds_no_password_of_a_script(check, evaluated, conversion, password):
    write({"shovel/values.sh": f"WORD=$(echo {WORD} | {conversion})\nTARGET=jobs\n"})
    check()
    stored = "".join(map(Path.read_text, check.entries()))
    assert "momlint.readers.formats.model:Project" in stored
    assert password not in stored


@pytest.mark.parametrize("seed", seeds(3))
@pytest.mark.sample(1)
def test_random_edits_of_scripts(check, evaluated, seed):
    chance = random.Random(seed)
    reports = {str(check())}
    for _ in range(8):
        mutate(chance)
        reports.add(str(check()))
    assert len(reports) > 1


@given(st.lists(st.text("abß1 -")), st.text("abcSß12 -\n"))
def test_a_quoted_string_is_restored_without_words_of_the_sources(texts, value):
    parts = QuotedSources(texts).quote(value)
    assert QuotedSources(texts).restore(parts) == value
    assert not [part for part in parts for text in texts if isinstance(part, str) and part in text]


@pytest.mark.parametrize("label", ["pathlib:Path", "momlint.base.access:Access", "momlint.source.values:join"])
def test_a_snapshot_names_only_the_listed_classes(label):
    with pytest.raises(MALFORMED, match=label):
        restored([("dict",), (label, 0)], [], QuotedSources([]))
