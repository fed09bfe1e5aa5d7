"""Runs the example that opens the module that validates a topology document."""

import json

from momlint.model.topology.validation import validate
from momlint.source import read_source
from tests.support.examples import run_example, topology_in


def test_the_example_of_validation_is_true() -> None:
    (document,) = read_source(json.dumps(topology_in(validate)).encode()).documents
    run_example(validate, root=document.root)
