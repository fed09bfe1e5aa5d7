"""Write topologies for diagram tests."""

from __future__ import annotations

import random
from pathlib import Path


def mesh(folder: Path, seed: int, *, bridged: bool) -> Path:
    """Write 50 brokers with 20-character names, joined by a random tree, cross links and parallel links."""
    rng = random.Random(seed)
    names = [f"{rng.choice(['warehouse-gateway', 'WWWWWWWWWWWWWWWWW', 'assembly-line-hub'])}-{n:02}" for n in range(50)]
    ends = [(names[n], names[rng.randrange(n)]) for n in range(1, 50)]
    ends += [*(tuple(rng.sample(names, 2)) for _ in range(15)), *rng.sample(ends, 4)]
    lines = ["momlint: 1", "brokers:", *(f"  {name}:" for name in names), "links:"]
    for number, (tail, head) in enumerate(ends):
        filters = f", topics: [{{filter: 'plant/{number}/#'}}, {{filter: 'cmd/{number}'}}]"
        link = f"from: {tail}, to: {head}{filters}" if bridged else f"between: [{tail}, {head}]"
        lines.append(f"  - {{id: l{number}, {link}}}")
    if not bridged:
        lines.append(f"topics: {{t: {{publishers: [{names[0]}], subscribers: [{names[49]}]}}}}")
    lines.append(f"routing: {{protocol: {'relay' if bridged else 'shortest-path'}}}")
    file = folder / "mesh.yaml"
    file.write_text("\n".join(lines) + "\n")
    return file


def bridge(name: str, host: str, *topics: str) -> str:
    """Return a Mosquitto bridge section."""
    return f"connection {name}\naddress {host}:1883\n" + "".join(f"topic {topic}\n" for topic in topics)


def mosquitto(folder: Path, **bridges: str) -> list[str]:
    """Write one ``<broker>/mosquitto.conf`` for each broker and return the paths."""
    for name, text in bridges.items():
        (folder / name).mkdir()
        (folder / name / "mosquitto.conf").write_text("listener 1883\nallow_anonymous false\n" + text)
    return [str(folder / name / "mosquitto.conf") for name in bridges]


def ring(folder: Path) -> list[str]:
    """Write three brokers that loop `alarm/#`. The first of two parallel bridges is not in the loop."""
    return mosquitto(
        folder,
        a=bridge("metrics", "b", 'cpu/+ out 1 "" a/') + bridge("ab", "b", "alarm/# out 1"),
        b=bridge("bc", "c", "alarm/# out 1", "a/cpu/load out 1"),
        c=bridge("ca", "a", "alarm/# out 1") + bridge("up", "cloud.example.com", "report/# out 1"),
    )
