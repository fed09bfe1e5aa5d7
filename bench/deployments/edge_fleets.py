"""Writes fleets of Mosquitto edge brokers around regional hubs and one core."""

from __future__ import annotations

from pathlib import Path

#: ``clean`` is a tree. In ``loop``, the last edge also bridges alarms to the core. In ``dual-homed``, each edge sends
#: telemetry to one hub and takes commands from another, and its first bridge has a standby address. ``subscriptions``
#: adds a manifest in which every edge subscribes to its commands. In ``standby``, the next hub is each edge's standby.
SHAPES = ("clean", "loop", "dual-homed", "subscriptions", "standby")

_EDGES_PER_HUB = 200
_LISTENER = "listener 1883\nallow_anonymous false\n"
_HUB_TOPICS = "topic site/# out 1\ntopic cmd/# in 1\ntopic all/# in 1\ntopic alarm/# both 1\n"


def write_fleet(folder: Path, edges: int, shape: str = "clean") -> Path:
    """Write a fleet with one of the `SHAPES`, and return its folder."""
    hubs = _hubs(edges)
    configs = {"core": _LISTENER}
    for hub in range(hubs):
        configs[f"hub{hub}"] = f"{_LISTENER}connection hub{hub}-up\naddress core:1883\n{_HUB_TOPICS}"
    for edge in range(edges):
        configs[f"edge{edge}"] = _LISTENER + _bridges(edge, hubs, shape)
    if shape == "loop":
        configs[f"edge{edges - 1}"] += "connection shortcut\naddress core:1883\ntopic alarm/# both 1\n"
    folder.mkdir(parents=True, exist_ok=True)
    for name, text in configs.items():
        (folder / f"{name}.conf").write_text(text)
    if shape == "subscriptions":
        (folder / "fleet.mom.yaml").write_text(_manifest([*configs], edges))
    return folder


def write_requirements(file: Path, fleet: str, edges: int) -> Path:
    """Write a requirement for each topic family and a colour for each hub. `fleet` is relative to the file."""
    lines = [
        "momlint: 1",
        f"deployment: {fleet}",
        "topics:",
        '  "telemetry/#": {publishers: ["edge*"], subscribers: [core], arrives_as: "site/+/telemetry/#"}',
        '  status: {publishers: ["edge*"], subscribers: [core], arrives_as: "site/+/status"}',
        '  "alarm/#": {publishers: ["edge*"], subscribers: [core, "edge*"]}',
        '  "all/#": {publishers: [core], subscribers: ["edge*"]}',
        *(f'  "cmd/{edge}/#": {{publishers: [core], subscribers: [edge{edge}]}}' for edge in range(edges)),
        "failures:",
        "  colours:",
        *(f"    hub{hub}-down: [hub{hub}]" for hub in range(_hubs(edges))),
    ]
    file.write_text("\n".join(lines) + "\n")
    return file


def _hubs(edges: int) -> int:
    return max(2, edges // _EDGES_PER_HUB)


def _bridges(edge: int, hubs: int, shape: str) -> str:
    first, second = f"hub{edge % hubs}:1883", f"hub{(edge + 1) % hubs}:1883"
    up = f'topic telemetry/# out 1 "" site/{edge}/\ntopic status out 1 "" site/{edge}/\n'
    down = f"topic cmd/{edge}/# in 1\ntopic all/# in 1\n"
    alarms = "topic alarm/# both 1\n"
    if shape != "dual-homed":
        addresses = f"{first} {second}" if shape == "standby" else first
        return f"connection edge{edge}-up\naddress {addresses}\n{up}{down}{alarms}"
    return (
        f"connection edge{edge}-up\naddress {first} {second}\n{up}{alarms}"
        f"connection edge{edge}-down\naddress {second}\n{down}"
    )


def _manifest(brokers: list[str], edges: int) -> str:
    lines = ["momlint: 1", "brokers:", *(f"  {name}: {{config: {name}.conf}}" for name in brokers)]
    lines += ["subscriptions:", '  - {at: core, filter: "site/#"}', '  - {at: core, filter: "alarm/#"}']
    lines += [f'  - {{at: edge{edge}, filter: "cmd/{edge}/#"}}' for edge in range(edges)]
    return "\n".join(lines) + "\n"
