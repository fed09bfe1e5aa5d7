"""Test that no output depends on the length of a secret. All secrets are made up."""

import json
import random
import re
from contextlib import chdir
from pathlib import Path

import pytest

from momlint.cli import main
from momlint.report import FORMATS
from tests.deployments.changes.effects.histories import commit
from tests.findings.masking.damage import DAMAGES, PLANTED, damaged, files_of, places_in
from tests.findings.masking.deployments import PRODUCTS, deployment
from tests.support.budget import seeds
from tests.support.repositories import run, write

pytestmark = pytest.mark.usefixtures("empty_folder")

#: The last is wider than an excerpt.
SECRETS = ("Zx4heron", "Kq9walrus77" * 14)
QUESTION = ("--from", "east", "--to", "west", "--topic", "a")
REPORTS = tuple(f"--also={name}=../{name}" for name in FORMATS)
COMMANDS = (
    ("check", "--notes=full", "--verbose", "--no-cache", *REPORTS),
    ("check", "--base", "HEAD", *(f"{report}.base" for report in REPORTS)),
    ("diff", "--base", "HEAD"),
    ("inspect", "--format", "json"),
    ("view",),
    ("import",),
    ("trace", *QUESTION),
    ("why", *QUESTION, "--format", "json"),
    ("fix", "--diff"),
    ("fix",),
)
CLIENT = """\
services:
  postbox:
    image: rabbitmq:4
  tickets:
    image: shop/tickets
    environment: {PIN: SECRET, AMQP_URL: "amqp://app:SECRET@postbox:5673"}
"""
TOPOLOGY = """\
momlint: 1
routing: {product: mosquitto}
brokers: {east: {address: "mqtt://fed:SECRET@east"}, west: {address: "mqtt://fed:SECRET@west", sit: leeds}}
links: [{name: "mqtt://fed:SECRET@west", from: east, to: wets, topics: ["b/*"]}]
"""


def outputs(base, changed, capsys):
    """Commit the files of `base` in a new repository, and return what each command makes of the `changed` ones."""
    folder = Path(f"run{len([*Path().iterdir()])}", "repository")
    folder.mkdir(parents=True)
    with chdir(folder):
        write({"momlint.toml": 'engine = "graph"\n', **base})
        commit()
        write(changed)
        printed = {}
        for command in COMMANDS:
            main([*command, "."])
            printed[" ".join(command[:3])] = "".join(capsys.readouterr())
    assert all("internal error" not in text for text in printed.values())
    printed |= {file.name: file.read_text() for file in folder.parent.iterdir() if file.is_file()}
    # The hash of the base commit depends on the secret.
    return {name: re.sub(r"(?<=HEAD \()[0-9a-f]+", "", text).splitlines() for name, text in printed.items()}


def assert_equal(short, long):
    for name, lines in short.items():
        assert lines == long[name], name


def filled(files, secret, placeholder="SECRET"):
    return {name: text.replace(placeholder, secret) for name, text in files.items()}


@pytest.mark.slow
@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.sample(3)
def test_no_output_of_a_product_depends_on_the_length_of_its_password(product, capsys):
    assert_equal(*(outputs({}, deployment(product, secret), capsys) for secret in SECRETS))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("file", "text", "sound", "faulty"),
    [("compose.yaml", CLIENT, ":5672", ":5673"), ("topology.yaml", TOPOLOGY, "to: west", "to: wets")],
    ids=["client", "topology"],
)
def test_no_output_about_a_fault_behind_a_secret_depends_on_its_length(file, text, sound, faulty, capsys):
    base, changed = {file: text.replace(faulty, sound)}, {file: text}
    assert_equal(*(outputs(filled(base, secret), filled(changed, secret), capsys) for secret in SECRETS))


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("reader", ["mosquitto", "nats", "compose"])
@pytest.mark.sample(1)
def test_no_output_about_a_damaged_file_depends_on_the_length_of_its_secret(reader, seed, capsys):
    chance, files = random.Random(f"{reader} {seed}"), files_of(reader)
    place, damage = chance.choice([*places_in(files)]), chance.choice([*DAMAGES])
    versions = [(filled(files, secret, PLANTED), damaged(files, place, damage, secret)) for secret in SECRETS]
    assert_equal(*(outputs(base, changed, capsys) for base, changed in versions))


@pytest.mark.parametrize("secret", ["Zq", *SECRETS], ids=len)
def test_the_carets_stay_under_the_fault(secret):
    write({"topology.yaml": f'momlint: 1\nbrokers: {{"a*": {{address: "mqtt://{secret}@a", sit: leeds}}}}\n'})
    assert (
        " --> topology.yaml:2:35\n"
        "  |\n"
        '2 | brokers: {"a*": {address: "mqtt://***@a", sit: leeds}}\n'
        "  |                                           ^^^"
    ) in run("check")[1]


def test_a_span_keeps_its_columns_up_to_the_first_mask():
    line = 'brokers: {a: {sit: leeds, address: "mqtt://fed:Zx4heron@a", zon: north}}'
    write({"topology.yaml": f"momlint: 1\n{line}\n"})
    spans = [finding["span"] for finding in json.loads(run("check", "--format", "json")[1])["findings"]]
    key, login = line.index("sit") + 1, line.index("fed") + 1
    assert [(span["start"]["column"], span["end"]["column"]) for span in spans] == [(key, key + 3), (login, login)]


def test_the_advice_about_a_special_space_has_no_column_behind_a_secret():
    write({"nats.conf": 'port: 4222\nauthorization {token: "Zx4heron"\xa0timeout:\xa01 ]\n'})
    assert "(U+00A0) at line 2 with" in run("check", "nats.conf")[1]


def test_the_asterisks_of_the_file_stay():
    write({"topology.yaml": "momlint: 1\nbrokers: {a: {sit: leeds}}  # ****** password: Zx4heron\n"})
    assert "leeds}}  # ****** password: ***\n" in run("check")[1]
