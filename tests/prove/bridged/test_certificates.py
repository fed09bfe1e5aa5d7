"""Certificates of loop freedom for bridged topologies."""

import random
import shutil
from collections import Counter
from pathlib import Path

import pytest

from momlint.base.access import Access
from momlint.checking import Options, lint_bytes
from momlint.checking.reading import open_bytes
from momlint.model.bridged.network import net_of
from momlint.prove.certificates.bridged import loops as steps
from momlint.prove.certificates.bridged.loops import Unproved, check_proof
from momlint.prove.certificates.bridged.making import prove
from momlint.prove.certificates.digests import digest
from tests.prove.bridged import brute
from tests.prove.bridged.certifying import certify, edit_record
from tests.support.budget import seeds
from tests.support.repositories import mosquitto, run, write
from tests.support.timing import scaled

RING = {"a.conf": mosquitto("b"), "b.conf": mosquitto("c"), "c.conf": mosquitto("a", topic="u/# out")}
COMPOSE = "services:\n" + "".join(
    f"  {name}: {{image: eclipse-mosquitto, volumes: ['./{name}.conf:/mosquitto/config/mosquitto.conf']}}\n"
    for name in "abc"
)
MANIFEST = "momlint: 1\nbrokers: {a: {config: a.conf}, b: {config: b.conf}, c: {config: c.conf}}\n"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("packaging", [{}, {"compose.yaml": COMPOSE}, {"topology.yaml": MANIFEST}])
@pytest.mark.slow
def test_a_certificate_verifies_after_a_move_and_not_after_an_edit(packaging):
    write(RING | packaging, "old/site")
    assert certify("old", file="old/proof.cert") == 0
    shutil.move("old", "new")
    assert Path("new/proof.cert").read_text().startswith('{"momlint-certificate": 2}\n')
    code, output = run("verify", "new/proof.cert")
    assert code == 0
    assert "no message loops among 3 brokers and 3 links" in output
    write({"c.conf": mosquitto("a")}, "new/site")
    assert run("verify", "new/proof.cert") == (
        1,
        "new/proof.cert: refused: `new/site/c.conf` has changed: its SHA-256 is different\n",
    )


def test_a_new_fragment_invalidates_the_certificate():
    write(RING | {"a.conf": "include_dir extra\n" + RING["a.conf"], "extra/one.conf": "allow_anonymous true\n"})
    assert certify(".") == 0
    write({"extra/two.conf": "connection back\naddress c\ntopic t/# in\n"})
    assert run("verify", "proof.cert")[0] == 1


def test_a_record_of_an_earlier_model_does_not_certify_a_loop():
    write(RING)
    assert certify(".") == 0
    write({"c.conf": mosquitto("a")})
    edit_record(sources=[[name, digest(name)] for name in RING], model=1)
    code, output = run("verify", "proof.cert")
    assert code == 1
    assert "do not limit the length of a message's path" in output


@pytest.mark.parametrize("ranks", [[2, 1, 0], [0, 1, 2], [1, 1, 1], [], [0, -1, -2], "210", None])
def test_no_ranks_certify_a_loop(ranks):
    write(RING)
    assert certify(".") == 0
    write({"c.conf": mosquitto("a")})
    edit_record(sources=[[name, digest(name)] for name in RING], detail="brokers", ranks=ranks)
    code, output = run("verify", "proof.cert")
    assert code == 1
    assert "rank" in output


@pytest.mark.parametrize(
    ("config", "options", "reason"),
    [
        (mosquitto("a"), ["--ignore", "MOM801"], "messages loop"),
        (mosquitto("${HUB}"), [], "its input is incomplete"),
        (mosquitto("${HUB}"), ["--var", "HUB=elsewhere"], "depends on `--var`"),
    ],
)
def test_what_cannot_be_verified_is_not_certified(config, options, reason, capsys):
    write(RING | {"c.conf": config})
    assert certify(".", *options) == 2
    assert reason in capsys.readouterr().err
    assert not Path("proof.cert").exists()


@pytest.mark.slow
@pytest.mark.parametrize("generate", brute.GENERATORS)
@pytest.mark.sample(1)
def test_random_topologies_are_certified_only_without_loops(generate, monkeypatch):
    monkeypatch.setattr(steps, "BASE_STEPS", 2_000)
    monkeypatch.setattr(steps, "MAX_PREFIX", 30)
    results = Counter()
    for seed in seeds(50):
        rng = random.Random(f"certificate {seed}")
        text = generate(rng, dollars=True)
        net = net_of(open_bytes(text.encode(), "t.yaml", Access(".")).topologies[0].topology)
        result = lint_bytes(text.encode(), "t.yaml", Options(engine="graph", timeout=scaled(2)))
        codes = {finding.code for finding in result.findings}
        loops = bool(codes & {"MOM801", "MOM807"})
        try:
            proof = prove(net)
        except Unproved:
            results["loops" if loops else "unproved"] += 1
            continue
        results[proof["detail"]] += 1
        check_proof(net, proof)
        assert not loops, text
        for broker in net.names * 4:
            found = brute.published(text, broker, brute.random_topic(rng, net.topology.syntax))
            assert not found.loops, text
        # The ranks are as low as possible, so the checker must reject any lower one.
        if positive := [number for number, rank in enumerate(proof["ranks"]) if rank]:
            proof["ranks"][rng.choice(positive)] -= 1
            with pytest.raises(Unproved, match="does not fall"):
                check_proof(net, proof)
    assert results["brokers"] > results["topics"] >= results["unproved"]
    assert results["loops"]


def test_a_stored_certificate_still_verifies():
    """The order of the steps is part of format 2. Never regenerate this certificate."""
    code, output = run("verify", str(Path(__file__).parent / "certified" / "format-2.cert"))
    assert (code, output.splitlines()[-1]) == (0, "Accepted: 2 topologies.")
