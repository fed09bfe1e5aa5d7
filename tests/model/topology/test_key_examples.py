"""Every key of the topology file has a valid example, which ``explain`` and the editor's hover show."""

import textwrap

import jsonschema
import pytest
import yaml

from momlint.base.access import Access
from momlint.model.topology import json_schema
from momlint.model.topology.key_reference import COMPANIONS, ENTRIES, SECTIONS, TopologyKey, all_keys, find_keys
from momlint.model.topology.load import read_documents
from momlint.source.reader import read_any
from tests.support.repositories import check, write

SCHEMA = json_schema()


def as_file(key):
    return key.example() + ("\n" if key == ("", "momlint") else "\nmomlint: 1\n")


def test_the_examples_are_those_of_the_schema_s_keys():
    models = {"": SCHEMA, **SCHEMA["$defs"]}
    keys = {(model, key) for model, schema in models.items() for key in schema.get("properties", ())}
    assert {(model, key) for model, section in SECTIONS.items() for key in section.values} == keys
    assert {*COMPANIONS, *ENTRIES} <= keys


@pytest.mark.slow
@pytest.mark.usefixtures("repository")
def test_every_example_is_valid():
    """An example is a part of a file, so only its keys and values are checked, and not the names that it uses."""
    write({"shops.csv": "hub,shop\nhub,shop-1\n"})
    validator = jsonschema.Draft202012Validator(SCHEMA)
    for key in all_keys():
        text = as_file(key)
        assert f"{key.name}: {key.example_value}\n" in text
        assert validator.is_valid(yaml.safe_load(text)), text
        (loader,) = read_documents(read_any(text.encode(), "topology.yaml"), Access(None))
        assert {draft.code for draft in loader.checked[0].drafts} <= {"MOM104"}, text


def test_every_key_has_a_meaning_and_is_found_by_its_path():
    for key in all_keys():
        assert key.meaning
        assert key in find_keys(key.path)


@pytest.mark.parametrize(
    ("name", "paths"),
    [
        ("takeover", ["failures.takeover"]),
        ("MAX_HOPS", ["links.max_hops", "topics.max_hops"]),
        ("links.kind", ["links.kind"]),
        ("topics", ["topics"]),
        ("topics.tolerate.zones", ["failures.tolerate.zones"]),
    ],
)
def test_explain_shows_a_key_with_its_example(run, name, paths):
    result = run("explain", name)
    assert result.code == 0
    keys = {key.path: key for key in all_keys()}
    assert [line for line in result.out.splitlines() if line in keys] == paths
    for path in paths:
        assert textwrap.indent(keys[path].example(), "  ") in result.out


def test_explain_leads_to_the_other_keys(run):
    page = run("explain", "topics").out
    assert "arrives_as" in page
    assert "See also `links.topics`." in page
    assert "did you mean `takeover`?" in run("explain", "takeovr").err
    assert "did you mean `links.kind`?" in run("explain", "links.kinds").err


@pytest.mark.usefixtures("repository")
def test_examples_combine_into_a_proved_file():
    parts = [TopologyKey("", "brokers"), TopologyKey("", "routing"), TopologyKey("TopicEntry", "arrives_as")]
    link = "links: [{from: shop-1, to: hub, topics: [{filter: sales/#, add: eu/}]}, [hub, shop-2]]"
    write({"topology.yaml": "\n".join(["momlint: 1", link, *(key.example() for key in parts)])})
    assert check().verdict.status == "proved"
