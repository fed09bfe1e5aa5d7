"""Tests of the loader for the formats' allow-lists."""

import tomllib
from pathlib import Path

import pytest

import momlint.readers.formats
from momlint.readers.formats.allow_lists import AllowList, allow_lists


def test_an_exact_name_wins_and_then_the_longest_pattern():
    keys = AllowList({"modelled": ["net_mode"], "harmless": ["net_*"], "gap": ["net_alias*"]})
    statuses = [keys.status(name) for name in ("net_mode", "net_mtu", "net_aliases")]
    assert statuses == ["modelled", "harmless", "gap"]


def test_an_unlisted_name_is_a_gap():
    keys = AllowList({"modelled": ["image"], "harmless": ["labels"], "gap": ["provider"]})
    assert keys.gaps(["new", "image", "labels", "provider"]) == ["new", "provider"]
    assert (keys.find("new"), keys.find("provider")) == (None, "gap")
    assert keys.names("modelled", "harmless") == {"image", "labels"}


@pytest.mark.parametrize("lists", [{"harmles": ["a"]}, {"modelled": ["a"], "gap": ["a"]}])
def test_a_faulty_list_is_refused(lists):
    with pytest.raises(ValueError, match="allow-list"):
        AllowList(lists)


def test_every_list_loads_and_names_its_reference():
    files = sorted((Path(momlint.readers.formats.__file__).parent / "support").glob("*.toml"))
    assert files
    for file in files:
        assert tomllib.loads(file.read_text(encoding="utf-8"))["reference"]
        assert all(section.names() for section in allow_lists(file.stem).values())
