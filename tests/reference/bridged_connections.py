"""The reference for a ``connection`` name in a file with a ``product``, where a bridge has one peer at a time."""

from itertools import combinations

from tests.reference.bridged_flow import ends_of


def with_separate_bridges(document):
    """Return a document in which each bridge is a connection, with the id of its first link as its name.

    A colour or a group that lists a written name gets all the links that had it.
    """
    if "product" not in document["routing"]:
        return document
    bridge_of, links_named = {}, {}
    for name in {link["connection"] for link in document["links"] if "connection" in link}:
        links = [link for link in document["links"] if link.get("connection") == name]
        bridges = _bridges(links)
        if len({*bridges.values()}) > 1:
            bridge_of |= bridges
            links_named[name] = [link["id"] for link in links]
    if not bridge_of:
        return document

    def with_links(lists):
        return {key: [item for name in names for item in links_named.get(name, [name])] for key, names in lists.items()}

    separate = document | {"links": []}
    for link in document["links"]:
        separate["links"].append(link | {"connection": bridge_of[link["id"]]} if link["id"] in bridge_of else link)
    if "groups" in document:
        separate["groups"] = with_links(document["groups"])
    if "colours" in document.get("failures", {}):
        separate["failures"] = document["failures"] | {"colours": with_links(document["failures"]["colours"])}
    return separate


def _bridges(links):
    """Map the id of each of some links to that of the first link of its bridge."""
    ids = [link["id"] for link in links]
    bridge_of = {link_id: link_id for link_id in ids}
    for first, second in combinations(links, 2):
        if {*ends_of(first)} == {*ends_of(second)} or _choices(first) & _choices(second):
            kept, dropped = sorted((bridge_of[first["id"]], bridge_of[second["id"]]), key=ids.index)
            bridge_of = {link_id: kept if bridge == dropped else bridge for link_id, bridge in bridge_of.items()}
    return bridge_of


def _choices(link):
    """Return each sender of a link with the group of its ``choice``. Such links are the addresses of one bridge."""
    if "choice" not in link:
        return set()
    return {(sender, link["choice"]["group"]) for sender in link.get("between", [link.get("from")])}
