"""Builds NATS networks of clusters, gateways and leaf nodes. Each server's name is one letter."""

from __future__ import annotations

from typing import NamedTuple


class Remote(NamedTuple):
    """The servers in `dialling` each connect to the server `listening`."""

    dialling: str
    listening: str
    more: str = ""
    login: str = ""


def network(meshes, *remotes, accounts=None):
    """Return each server's settings. In `meshes`, ``ab-c d`` has gateways between the clusters ``ab`` and ``c``."""
    files = {}
    for mesh in meshes.split():
        clusters = mesh.split("-")
        for cluster in clusters:
            for name in cluster:
                files[name] = (
                    f'server_name: {name}\nlisten: "0.0.0.0:4222"\n'
                    f"accounts {{ SYS {{}}\n{(accounts or {}).get(name, '')} }}\nsystem_account: SYS\n"
                    f"{_cluster(name, cluster)}{_gateway(cluster, clusters)}{_leaf_nodes(name, remotes)}"
                )
    return files


def _cluster(name, cluster):
    if len(cluster) == 1:
        return ""
    routes = "" if name == cluster[0] else f'"nats://{cluster[0]}.example:6222"'
    return f'cluster {{ name: "{cluster}", listen: "0.0.0.0:6222", routes: [{routes}] }}\n'


def _gateway(cluster, clusters):
    if len(clusters) == 1:
        return ""
    others = [f'{{name: "{other}", url: "nats://{other[0]}.example:7222"}}' for other in clusters if other != cluster]
    return f'gateway {{ name: "{cluster}", listen: "0.0.0.0:7222", gateways: [{", ".join(others)}] }}\n'


def _leaf_nodes(name, remotes):
    entries = ""
    for remote in remotes:
        if name in remote.dialling:
            entries += f'{{url: "nats://{remote.login}{remote.listening}.example:7422"\n{remote.more} }}\n'
    return f'leafnodes {{ listen: "0.0.0.0:7422", remotes: [\n{entries}] }}\n'


def importing(kind):
    """Return the accounts A and B, between which an import of this kind carries every message from A to B."""
    exports = f'exports: [{{{kind}: "t.>"}}]'
    imports = f'imports: [{{{kind}: {{account: {"A" if kind == "stream" else "B"}, subject: "t.>"}}}}]'
    of_a, of_b = (exports, imports) if kind == "stream" else (imports, exports)
    return f"A {{ users: [{{user: A, password: p}}], {of_a} }}\nB {{ users: [{{user: B, password: p}}], {of_b} }}"


def _between_hubs(kind):
    remotes = Remote("a", "h", "account: A"), Remote("a", "i", "account: B")
    return network("a h i", *remotes, accounts={"a": importing(kind)})


#: Each network, with the routes that real servers lose if their subscriber is the only one. `hb` leads from h to b.
LOSSES = {
    "gateway": (network("a-b h", Remote("a", "h")), "hb bh"),
    "gateway and sibling": (network("a-b h c", Remote("ac", "h")), "hb bh cb bc"),
    "two hubs": (network("a h i", Remote("a", "h"), Remote("a", "i")), "hi ih"),
    "hub dials a cluster": (network("ab-c hi", Remote("hi", "a")), ""),
    "no gateways": (network("ab c hi", Remote("abc", "h")), ""),
    "gateway of a cluster": (network("ab-c h", Remote("ab", "h")), "hc ch"),
    "one remote reversed": (network("a h i", Remote("a", "h"), Remote("i", "a")), ""),
    "gateway dials as a hub": (network("a-b h", Remote("a", "h", "hub: true")), ""),
    "two hubs dial": (network("a h i", Remote("hi", "a", "hub: true")), "hi ih"),
    "a hub for each cluster": (network("a-b h i", Remote("a", "h"), Remote("b", "i")), "hb bh ia ai hi ih"),
    "stream import": (_between_hubs("stream"), "hi ih"),
    "service import": (_between_hubs("service"), "ih"),
}


def without_accounts(files):
    """Return the servers whose clients use the default account."""
    return [name for name, text in files.items() if "users" not in text]
