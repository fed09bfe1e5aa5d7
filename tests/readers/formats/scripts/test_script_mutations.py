"""Checks that mutated scripts cause no internal error, alone or as an entrypoint."""

from __future__ import annotations

import random
import re
from pathlib import Path

import pytest

from momlint.base.access import Access
from momlint.readers.formats.compose import projects as compose
from momlint.readers.formats.scripts import projects as scripts
from momlint.readers.formats.scripts.containers import evaluate_containers
from momlint.readers.formats.scripts.shell import state
from momlint.readers.inputs.packagings import known_products
from tests.readers.formats.scripts.shell_evaluation import CASES, PRELUDE
from tests.support.budget import seeds
from tests.support.paths import TESTS
from tests.support.repositories import check, write

LAUNCHES = """docker run --name a --net n -p 1:2 -e A=b --env-file e -v $PWD/a.conf:/a.conf --link b:c nats -c /a.conf
echo port: 1 > b.conf; nats-server -c=b.conf --routes nats://a & ssh -p 1 h "mosquitto -c b.conf"; scp b.conf h:/x
kubectl -n a exec p -- sh -c 'rabbitmqctl import_definitions /x'; if probe; then echo a >> b.conf; exit; fi"""
FILES = sorted([*TESTS.glob("brokers/setup_scripts/*"), *TESTS.glob("readers/inputs/repositories/*-script/*/*.sh")])
SEEDS = [re.findall(r"(?s)\w+|.", script) for script in (*CASES, *[LAUNCHES] * 4, *map(Path.read_text, FILES))]
TOKENS = [*sorted({token for seed in SEEDS for token in seed}), " $X ", '""', "$(x)", "\0", "²", "\r", "\ue000", "-1"]
COMPOSE = "services: {a: {image: eclipse-mosquitto, entrypoint: /in/a.sh, volumes: ['.:/in']}}"


def mutated(seed):
    generator = random.Random(seed)
    tokens = [*generator.choice(SEEDS)]
    for _ in range(generator.randint(1, 3)):
        at = generator.randrange(len(tokens))
        tokens[at : at + generator.choice((0, 1, 1, 3))] = generator.choices(TOKENS, k=generator.randint(0, 2))
    return PRELUDE + "".join(tokens)


@pytest.mark.slow
def test_a_mutated_script_causes_no_internal_error(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(state, "MAX_STEPS", 5_000)  # Many mutations loop forever.
    write({"other/mosquitto.conf": "listener 1883\n"})  # A folder without any broker is a usage error.
    for seed in seeds(100):
        write({"a.sh": mutated(seed), "compose.yaml": COMPOSE if seed % 2 else "services: {}"})
        if seed % 25 == 0:
            assert check().failures == [], seed
        elif seed % 2:
            (project,) = compose.read(["compose.yaml"], Access("."), {}, known_products())
            evaluate_containers(project, {}, known_products(), is_compose=True)
            assert project.services[0].container.command, seed
        else:
            assert all(
                project.file == "a.sh" for project in scripts.read(["a.sh"], Access("."), {}, known_products())
            ), seed
