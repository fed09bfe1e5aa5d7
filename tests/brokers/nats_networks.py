"""Builds NATS clusters and leaf nodes, and predicts their deliveries."""

from __future__ import annotations

from momlint.analysers.bridged.model.form import relay_of
from momlint.base.access import Access
from momlint.readers.inputs.opening import open_bytes
from tests.brokers.nats import on_loopback
from tests.readers.products.judging import copies

SUBJECTS = ["a.b", "a.c", "b.b", "b.c", "c"]
HUB = 'leafnodes { listen: "0.0.0.0:7422" }\n'


def leaf(*hubs, more=""):
    remotes = ", ".join(f'{{url: "nats://{hub}.example:7422"\n{more} }}' for hub in hubs)
    return f"leafnodes {{ remotes: [{remotes}] }}\n"


def cluster(peer="", more=""):
    routes = f'routes: ["nats://{peer}.example:6222"]' if peer else ""
    return f'cluster {{ name: k, listen: "0.0.0.0:6222"\n{routes}\n{more} }}\n'


def servers(brokers):
    return on_loopback({name[0]: f'listen: "0.0.0.0:4222"\n{text}\n' for name, text in brokers.items()})


def predicted(folder, files, brokers, filters, faults=()):
    configs = {name: {"config": f"{name}.conf"} for name in files}
    subscriptions = [{"at": name, "filter": subject_filter} for name in brokers for subject_filter in filters]
    manifest, path = f"momlint: 1\nbrokers: {configs}\nsubscriptions: {subscriptions}", str(folder / "m.yaml")
    (loaded,) = open_bytes(manifest.encode(), path, Access.of(path)).topologies
    assert [problem.code for problem in loaded.problems] == [*faults]
    relay = relay_of(loaded.topology)
    return {
        (origin, subject, *arrival): count
        for origin in brokers
        for subject in SUBJECTS
        for arrival, count in copies(relay, origin, subject)[1].items()
        if arrival[0] in brokers and (filters == [">"] or arrival[1] in filters)
    }
