"""Writes the certificate of random proved topologies, and verifies it. Some have hundreds of further edges.

python -m tests.reference.routed_certificates --count 200
"""

import json
import sys
from itertools import count
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

from tests.reference.routed_generator import features_of, sound_topology
from tests.reference.routed_series import Outcome, checked, command, run_series, text_of
from tests.reference.routed_twins import add_copies

#: The number of further edges, by seed. From about 100, a certificate omits the paths that no topic requires.
_COPIES = 0, 0, 3, 0, 30, 0, 0, 130, 0, 0, 3, 0, 0, 300, 0


def proved_topology(seed):
    """Return a topology that `check` proves. Every second one has edges with `uplinks: one`."""
    copies = _COPIES[seed % len(_COPIES)]
    switches = {"edges": True, "one_uplink": True} if seed % 2 else {}
    if copies:
        switches |= {"edges": True, "topics": True}
    for attempt in count():
        topology = sound_topology(Random(f"certificates {seed} {attempt}"), **switches)
        edges = [name for name, broker in topology["brokers"].items() if "transit" in broker]
        if copies and not edges:
            continue
        if copies:
            add_copies(topology, edges[0], copies)
        if checked(topology).verdict.status == "proved":
            return topology
    raise AssertionError


def compare(seed):
    """Certify one topology. Return the format and the size, and why the certificate is missing or refused."""
    topology = proved_topology(seed)
    with TemporaryDirectory() as folder:
        file, certificate = Path(folder, "topology.yaml"), Path(folder, "proof.cert")
        file.write_text(text_of(topology))
        result = command("check", "--engine", "graph", "--no-cache", "--certificate", certificate, file)
        if result.code:
            return Outcome("not written", [f"check exits with {result.code}: {result.err}"])
        (version,) = json.loads(certificate.read_text().partition("\n")[0]).values()
        result = command("verify", certificate)
    wrong = [f"verify exits with {result.code}: {result.out}{result.err}"] if result.code else []
    return Outcome(f"format {version}, {_COPIES[seed % len(_COPIES)]} further edges", wrong, features_of(topology))


if __name__ == "__main__":
    sys.exit(run_series(compare, __doc__.splitlines()[0], proved_topology))
