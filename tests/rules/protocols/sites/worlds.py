"""Generates trees of sites, and writes them as topology files."""

from __future__ import annotations

from hypothesis import strategies as st

from tests.rules.protocols.sites.simulator import Member, World

#: The valid combinations of `order` and `numbering`.
ORDERS = [("none", ""), ("fifo", "publisher"), ("fifo", "link"), ("total", "sequencer"), ("total", "subscriber")]
TOPICS = ("A", "B", "C")


@st.composite
def worlds(draw: st.DrawFn) -> World:
    """Generate trees of up to six sites, three publishers and three subscribers. Publishers may also subscribe."""
    count = draw(st.integers(1, 6))
    parents = (-1, *(draw(st.integers(0, site - 1)) for site in range(1, count)))
    site = st.integers(0, count - 1)
    some = st.lists(st.sampled_from(TOPICS), min_size=1, max_size=2, unique=True).map(tuple)
    members = [
        Member(f"p{n}", draw(site), draw(some), draw(st.one_of(st.just(()), some)))
        for n in range(draw(st.integers(1, 3)))
    ]
    members += [Member(f"s{n}", draw(site), (), draw(some)) for n in range(draw(st.integers(1, 3)))]
    order, numbering = draw(st.sampled_from(ORDERS))
    return World(parents, tuple(members), draw(st.booleans()), order, numbering)


def written(world: World, sequencer: int = 0) -> str:
    """Render the model as a topology file."""
    lines = ["momlint: 1", "sites:"]
    for site, parent in enumerate(world.parents):
        above = f"parent: s{parent}, " if parent >= 0 else ""
        lines.append(f"  s{site}: {{{above}brokers: [b{site}]}}")
    numbering = f", numbering: {world.numbering}" if world.numbering else ""
    routing = "filtering" if world.filtering else "flooding"
    lines += [f"delivery: {{routing: {routing}, order: {world.order}{numbering}, sequencer: s{sequencer}}}", "clients:"]
    for name, site, publishes, subscribes in world.members:
        lines.append(
            f"  {name}: {{site: s{site}, publishes: [{', '.join(publishes)}], subscribes: [{', '.join(subscribes)}]}}"
        )
    return "\n".join(lines) + "\n"
