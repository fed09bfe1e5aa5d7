"""Draw a tree of sites, with the publishers and subscribers of each topic."""

from __future__ import annotations

from typing import TYPE_CHECKING

from momlint.base.phrasing import joined
from momlint.rules.protocols.sites.model import read
from momlint.tools.view.diagram import DrawnBroker, DrawnLink, DrawnScenario, DrawnTopic, Picture, SourceLocations

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology


def draw(loaded: LoadedTopology, places: SourceLocations) -> Picture | None:
    """Build the diagram of a site tree. Return None if the sites could not be read."""
    topology = loaded.topology
    assert topology is not None
    design = read(loaded).design
    if design.sites is None:
        return None
    ends = [(site.parent, index) for index, site in enumerate(design.sites) if site.parent is not None]
    picture = Picture(topology.name, loaded.source.file, "sites")
    picture.states = [DrawnScenario("", "supposed", (), ())]
    clients = design.clients or ()
    for index, site in enumerate(design.sites):
        local_clients = [client.name for client in clients if client.site == index]
        about = f"brokers {joined(site.brokers)}" + (f"; clients {joined(local_clients)}" if local_clients else "")
        picture.brokers.append(DrawnBroker(site.name, about, places.of(loaded, site.place)))
    for tail, head in ends:
        site = design.sites[head]
        name = f"{design.sites[tail].name}--{site.name}"
        about = "" if site.latency_ms is None else f"{site.latency_ms:g} ms"
        picture.links.append(
            DrawnLink(id=name, tail=tail, head=head, one_way=False, about=about, at=places.of(loaded, site.place))
        )
    topics = dict.fromkeys(topic for client in clients for topic in (*client.publishes, *client.subscribes))
    for topic in topics:
        publishers = dict.fromkeys(client.site for client in clients if topic in client.publishes)
        subscribers = dict.fromkeys(client.site for client in clients if topic in client.subscribes)
        picture.topics.append(DrawnTopic(topic, tuple(publishers), tuple(subscribers), -1))
    return picture
