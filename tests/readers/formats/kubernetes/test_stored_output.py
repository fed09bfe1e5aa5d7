"""Tests the cache entries that hold a renderer's output."""

from __future__ import annotations

import pytest

from momlint.readers.formats.kubernetes.rendering import stored_output
from momlint.readers.formats.kubernetes.rendering.stored_output import StoredOutput

PRINTED = b"password: correct-horse\n"


class MemoryStore:
    def __init__(self):
        self.entries = {}

    def get(self, key):
        return (self.entries[key], set()) if key in self.entries else None

    def put(self, key, value, _queries):
        self.entries[key] = value


@pytest.fixture
def store(monkeypatch):
    store = MemoryStore()
    monkeypatch.setattr(stored_output, "current_store", lambda: store)
    return store


def entry(values=b"replicas: 1"):
    return StoredOutput("helm 4", ["template"], {"values.yaml": values})


@pytest.mark.usefixtures("store")
def test_only_the_same_input_finds_an_output():
    entry().put(1, PRINTED)
    assert entry().get() == (1, PRINTED)
    assert entry(b"replicas: 2").get() is None


def test_two_outputs_of_one_input_share_no_keystream(store):
    entry().put(0, PRINTED)
    (first,) = store.entries.values()
    entry().put(0, PRINTED)
    (second,) = store.entries.values()
    assert first[-32:] != second[-32:]


@pytest.mark.parametrize("damaged", ["", "not hexadecimal", "00" * 40, None])
def test_a_damaged_entry_is_absent(store, damaged):
    entry().put(0, PRINTED)
    store.entries = dict.fromkeys(store.entries, damaged)
    assert entry().get() is None
