"""Builds NATS clusters and leaf nodes, and predicts their deliveries."""

from __future__ import annotations

from itertools import product

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.model.bridged.network import net_of
from momlint.prove.bridged.choices.certainty import uncertain_spots
from momlint.prove.bridged.graph.copies import compute_outcome
from momlint.prove.bridged.graph.topic_classes import Classes
from tests.brokers.nats import nats_version, on_loopback
from tests.brokers.nats_accounts import deliveries
from tests.prove.bridged.engines import holds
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


def net_in(folder, files, brokers, filters, faults=()):
    configs = {name: {"config": f"{name}.conf", "version": nats_version()} for name in files}
    subscriptions = [{"at": name, "filter": subject_filter} for name in brokers for subject_filter in filters]
    manifest, path = f"momlint: 1\nbrokers: {configs}\nsubscriptions: {subscriptions}", str(folder / "m.yaml")
    (loaded,) = open_bytes(manifest.encode(), path, Access.of(path)).topologies
    assert [problem.code for problem in loaded.problems] == [*faults]
    return net_of(loaded.topology)


def certain_arrivals(net, origin, subject):
    """Return the (broker, subject) pairs that a message reaches without the help of other subscribers."""
    classes, tokens = Classes(net), net.language.tokens(subject)
    (topic_class,) = [found for found in classes.of(net.names.index(origin)) if holds(classes, found, tokens)]
    spots = compute_outcome(net, topic_class).arrivals.keys() - uncertain_spots(net, topic_class)
    return {(net.names[broker], net.language.text((*name.add, *tokens[name.cut :]))) for broker, name in spots}


def assert_each_subscriber_alone(folder, brokers, filters, faults=()):
    """Compare the certain deliveries with real servers, which start again for each subscriber."""
    for subscriber in brokers:
        files, ports = servers(brokers)
        seen = deliveries(files, ports, folder, brokers, SUBJECTS, {subscriber: filters})
        net = net_in(folder, files, [subscriber], filters, faults)
        expected = set()
        for origin, subject in product(brokers, SUBJECTS):
            for broker, name in certain_arrivals(net, origin, subject):
                if origin != broker == subscriber and (filters == [">"] or name in filters):
                    expected.add((origin, subject, broker, name))
        assert {key for key in seen if key[0] != subscriber} == expected


def predicted(folder, files, brokers, filters, faults=()):
    net = net_in(folder, files, brokers, filters, faults)
    return {
        (origin, subject, *arrival): count
        for origin in brokers
        for subject in SUBJECTS
        for arrival, count in copies(net, origin, subject)[1].items()
        if arrival[0] in brokers and (filters == [">"] or arrival[1] in filters)
    }
