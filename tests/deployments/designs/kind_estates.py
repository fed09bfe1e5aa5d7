"""Draws random NATS and Kafka estates. Each is written as a design and as broker files, without any code of momlint."""

from __future__ import annotations

import json
import random
from itertools import combinations, pairwise, permutations
from typing import NamedTuple

IDENTITY = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"


class Remote(NamedTuple):
    """A leaf connection. The server picks among `hubs`, or tries them in order if `is_ordered`."""

    server: str
    hubs: list[str]
    is_ordered: bool
    allowed: list[str]
    denied: list[str]


class NatsEstate:
    """Up to four clusters. Gateways or leaf connections join them to a tree, which may have one more edge."""

    product = "nats"
    #: The servers at which no leaf node may publish or receive the subjects below ``x.a``. A design cannot state that.
    strict_servers = ()

    def __init__(self, seed):
        self._draw = draw = random.Random(f"nats {seed}")
        names = "abcd"[: draw.randint(2, 4)]
        self.clusters = {name: [f"{name}{n}" for n in range(1, draw.choice([1, 1, 2, 3]) + 1)] for name in names}
        self.brokers = [server for servers in self.clusters.values() for server in servers]
        self.routes = []
        for servers in self.clusters.values():
            self.routes += draw.choice([pairwise(servers), combinations(servers, 2)])
        self.gateways, self.remotes = [], []
        edges = [(name, draw.choice(names[:number])) for number, name in enumerate(names) if number]
        spare = [(second, first) for first, second in combinations(names, 2) if (second, first) not in edges]
        if spare and draw.random() < 0.15:
            edges.append(draw.choice(spare))
        for lower, upper in edges:
            if draw.random() < 0.4:
                self.gateways.append((lower, upper))
            else:
                self._add_remotes(*((upper, lower) if draw.random() < 0.15 else (lower, upper)), edges)
        self.requirements = self._requirements()

    def _add_remotes(self, leaf, hub, edges):
        draw = self._draw
        hubs = draw.sample(self.clusters[hub], draw.randint(1, len(self.clusters[hub])))
        is_ordered = len(hubs) > 1 and draw.random() < 0.3
        strangers = [name for name in self.clusters if name not in (leaf, hub) and (leaf, name) not in edges]
        strangers = [name for name in strangers if (name, leaf) not in edges]
        if strangers and draw.random() < 0.15:
            hubs, is_ordered = [*hubs, draw.choice(self.clusters[draw.choice(strangers)])], True
        allowed = draw.choice([[], [], [], ["x.>"], ["x.>", "y.*"]])
        denied = draw.choice([[], ["x.secret"]]) if allowed else []
        servers = self.clusters[leaf] if draw.random() < 0.85 else self.clusters[leaf][:1]
        self.remotes += [
            Remote(server, hubs if is_ordered else sorted(hubs), is_ordered, allowed, denied) for server in servers
        ]

    def _requirements(self):
        draw, topics = self._draw, {}
        for topic in draw.sample(["x.one", "x.two", "y.one", "x.secret"], draw.randint(1, 2)):
            publisher, other = draw.sample(self.brokers, 2)
            role = "never" if topic == "x.secret" else "subscribers"
            topics[topic] = {"publishers": [publisher], role: [other]}
        cluster = draw.choice([*self.clusters.values()])
        takeover = {server: [other for other in cluster if other != server] for server in cluster if cluster[1:]}
        failures = draw.choice(
            [None, None, {"tolerate": {"brokers": 1}}, {"tolerate": {"brokers": 1, "among": cluster}}]
        )
        if failures and takeover and draw.random() < 0.5:
            failures["takeover"] = takeover
        return {"topics": topics} | ({"failures": failures} if failures else {})

    def links(self):
        links = [{"between": [*ends], "kind": "route"} for ends in self.routes]
        for first, second in self.gateways:
            ends = [self.clusters[first], self.clusters[second]]
            # One pair of servers stands for their clusters.
            links.append({"between": ends if first != "c" else [ends[0][0], ends[1][-1]], "kind": "gateway"})
        for server, hubs, is_ordered, allowed, denied in self.remotes:
            link = {"between": [server, hubs[0] if is_ordered else hubs], "kind": "leaf"}
            if is_ordered:
                link["alternatives"] = {hubs[0]: hubs[1:]}
            if allowed:
                link["topics"] = [*({"filter": subject, "deny": True} for subject in denied), *allowed]
            links.append(link)
        return links

    def files(self):
        return {f"{server}.conf": self._server(server) for server in self.brokers}

    def sections_for_files(self, folder):
        return {"brokers": {server: {"config": f"{folder}/{server}.conf"} for server in self.brokers}}

    def _server(self, server):
        cluster, users = server[0], [{"user": "app", "password": "fern"}]
        lines = [f"server_name: {server}", "port: 4222", "accounts { SYS {} }", "system_account: SYS"]
        routes = [f"nats://{second}:6222" for first, second in self.routes if first == server]
        if len(self.clusters[cluster]) > 1:
            lines.append(f"cluster {{ name: {cluster}, port: 6222, routes: {json.dumps(routes)} }}")
        others = [other for ends in self.gateways if cluster in ends for other in ends if other != cluster]
        gateways = [{"name": name, "urls": [f"nats://{host}:7222" for host in self.clusters[name]]} for name in others]
        if gateways:
            lines.append(f"gateway {{ name: {cluster}, port: 7222, gateways: {json.dumps(gateways)} }}")
        remotes = []
        for number, remote in enumerate(self.remotes):
            user = {"user": f"u{number}", "password": "fern"}
            denied = [*remote.denied, "x.a.>"] if server in self.strict_servers else remote.denied
            if remote.allowed or denied:
                rule = {"allow": remote.allowed or [">"]} | ({"deny": denied} if denied else {})
                user["permissions"] = {"publish": rule, "subscribe": rule}
            users.append(user)
            if remote.server == server:
                urls = [f"nats-leaf://u{number}:fern@{hub}:7422" for hub in remote.hubs]
                remotes.append({"urls": urls, "no_randomize": remote.is_ordered})
        lines.append(f"authorization {{ users: {json.dumps(users)} }}")
        lines.append(f"leafnodes {{\n  port: 7422\n  remotes: {json.dumps(remotes, indent=2)}\n}}")
        return "\n".join(lines) + "\n"


class ClusteredEstate(NatsEstate):
    """Hub clusters that gateways may join, with leaf clusters below them. It has at most `most_servers`.

    Each topic has one publisher and one subscriber. One server of the hubs may fail, and a scenario cuts one link.
    """

    def __init__(self, seed, most_servers=30):
        self._draw = draw = random.Random(f"nats clusters {most_servers} {seed}")
        self.clusters, self.routes, self.gateways, self.remotes = {}, [], [], []
        self.hubs = hubs = [*"abc"[: draw.choice([1, 2, 2, 3])]]
        for name in hubs:
            self._add_cluster(name, draw.choice([1, 2, 2, 3] if len(hubs) > 1 else [2, 3]))
        if draw.random() < 0.85:
            self.gateways = [*draw.choice([pairwise(hubs), combinations(hubs, 2)])]
        for name in "defghijklm"[: draw.randint(2, most_servers // 3)]:
            room = most_servers - sum(map(len, self.clusters.values()))
            if room > 0:
                above = draw.choice(hubs if draw.random() < 0.85 else [*self.clusters])
                self._add_cluster(name, min(room, draw.choice([1, 2, 2, 3, 3])))
                self._add_leaf_cluster(name, above)
        self.brokers = [server for servers in self.clusters.values() for server in servers]
        hub_servers = [server for name in hubs for server in self.clusters[name]]
        self.failing = sorted(draw.sample(hub_servers, draw.randint(1, len(hub_servers))))
        self.takeover = {}
        if draw.random() < 0.6:
            neighbours = {hub: [other for other in self.clusters[hub[0]] if other != hub] for hub in self.failing}
            self.takeover = {hub: draw.choice(others) for hub, others in neighbours.items() if others}
        self.cut = self._draw_cut()
        #: The publisher, the subscriber and the subscription of each subject.
        self.subjects = dict(map(self._draw_subject, range(16)))
        self.requirements = self._requirements()

    def _add_cluster(self, name, size):
        self.clusters[name] = servers = [f"{name}{number}" for number in range(1, size + 1)]
        self.routes += self._draw.choice([pairwise(servers), combinations(servers, 2), combinations(servers, 2)])

    def _add_leaf_cluster(self, name, above):
        draw, servers = self._draw, self.clusters[above]
        style = draw.choice(["any", "any", "some", "ordered", "own", "standby"])
        listed = draw.sample(servers, draw.randint(1, len(servers)))
        others = [other for other in self.hubs if other != above]
        if style == "standby" and others and above in self.hubs:
            listed.append(draw.choice(self.clusters[draw.choice(others)]))
        allowed = draw.choice([[], [], [], ["x.>"], ["x.>", "y.a.*"], ["x.>", "y.a.*"]])
        denied = draw.choice([[], ["x.b.>"]]) if allowed else []
        leaves = self.clusters[name] if draw.random() < 0.9 else self.clusters[name][:1]
        for number, leaf in enumerate(leaves):
            hubs = {"any": servers, "some": sorted(listed), "own": [servers[number % len(servers)]]}.get(style, listed)
            is_ordered = style in ("ordered", "standby") and len(hubs) > 1
            self.remotes.append(Remote(leaf, hubs, is_ordered, allowed, denied))

    def _draw_cut(self):
        """Return the kind and the two ends of the link that a scenario cuts."""
        links = {
            "route": [ends for servers in self.clusters.values() for ends in combinations(servers, 2)],
            "gateway": [],
            "leaf": [(remote.server, remote.hubs[0]) for remote in self.remotes],
        }
        if self.gateways:
            links["gateway"] = [(f"{first}1", f"{second}1") for first, second in combinations(self.hubs, 2)]
        kind = self._draw.choice([kind for kind, pairs in links.items() if pairs])
        return kind, *self._draw.choice(links[kind])

    def _draw_subject(self, number):
        draw = self._draw
        word, part = draw.choice(["xa", "xa", "xb", "ya", "ya", "yb"])
        subscription = f"{word}.{draw.choice([part, part, '*'])}.{number}"
        return f"{word}.{part}.{number}", (*draw.sample(self.brokers, 2), subscription)

    def _requirements(self):
        topics = {}
        for subject, (publisher, subscriber, subscription) in self.subjects.items():
            topics[subject] = {"publishers": [publisher], "subscribers": [subscriber]}
            if subscription != subject:
                topics[subject]["arrives_as"] = subscription
        kind, first, second = self.cut
        # The servers of a leaf link's cluster stand for each other.
        far_end = self.clusters[second[0]] if kind == "leaf" else second
        failures = {
            "tolerate": {"brokers": 1, "among": self.failing},
            "scenarios": {"cut": [{"between": [first, far_end]}]},
        }
        if self.takeover:
            failures["takeover"] = {hub: [target] for hub, target in self.takeover.items()}
        return {"topics": topics, "failures": failures}


class Flow(NamedTuple):
    """A flow for the topics that start with one of the `allowed` texts, or for all, and not with a `denied` one."""

    source: str
    target: str
    is_identity: bool
    allowed: list[str]
    denied: list[str]

    def passes(self, topic):
        return topic.startswith(tuple(self.allowed or [""])) and not topic.startswith(tuple(self.denied))


class KafkaEstate:
    """Flows between some clusters. Each topic has `tag` in its name, so that several estates can share the servers."""

    product = "kafka"

    def __init__(self, seed, brokers=None, tag=""):
        draw = random.Random(f"kafka {seed}")
        self.brokers = brokers or ["east", "west", "north", "south"][: draw.randint(2, 4)]
        self.topics = [f"orders{tag}", f"orders{tag}-eu", f"clicks{tag}"]
        pairs = [*permutations(self.brokers, 2)]
        identity_share = draw.choice([0, 0, 0.4, 1])
        self.flows = []
        for source, target in draw.sample(pairs, draw.randint(1, min(len(pairs), 4))):
            remote = f"{draw.choice(self.brokers)}.orders"
            allowed = draw.choice([[], [], [], ["orders"], ["clicks", remote]])
            denied = draw.choice([[], [], [f"orders{tag}-"]])
            self.flows.append(Flow(source, target, draw.random() < identity_share, allowed, denied))
        self.requirements = self._requirements(draw)

    def _requirements(self, draw):
        topics = {}
        for topic in draw.sample(self.topics, draw.randint(1, 2)):
            carrying = [flow for flow in self.flows if flow.passes(topic)]
            flow = draw.choice(carrying * 8 + self.flows)
            name = topic if flow.is_identity else f"{flow.source}.{topic}"
            arrival = draw.choice([name] * 6 + [f"*{topic}", topic])
            topics[topic] = {"publishers": [flow.source], "subscribers": [flow.target]}
            if arrival != topic:
                topics[topic]["arrives_as"] = arrival
            if draw.random() < 0.2:
                topics[topic]["durable"] = True
            others = [name for name in self.brokers if name not in flow[:2]]
            if others and draw.random() < 0.3:
                topics[topic]["never"] = [draw.choice(others)]
        failures = {"tolerate": {"brokers": 1, "among": self.brokers}}
        return {"topics": topics} | ({"failures": failures} if draw.random() < 0.2 else {})

    def links(self):
        links = []
        for source, target, is_identity, allowed, denied in self.flows:
            link = {"from": source, "to": target} | ({"kind": "identity"} if is_identity else {})
            if allowed or denied:
                link["topics"] = [{"filter": f"{start}*", "deny": True} for start in denied]
                link["topics"] += [f"{start}*" for start in allowed or [""]]
            links.append(link)
        return links

    def sections_for_files(self, folder):
        return {"brokers": {"mirror": {"config": f"{folder}/mm2.properties"}}}

    def files(self):
        lines = [f"clusters = {', '.join(self.brokers)}"]
        lines += [f"{name}.bootstrap.servers = {name}.example:9092" for name in self.brokers]
        for flow in self.flows:
            settings = {"enabled": "true", **flow_settings(flow)}
            lines += [f"{flow.source}->{flow.target}.{key} = {value}" for key, value in settings.items()]
        return {"mm2.properties": "\n".join(lines) + "\n"}


def flow_settings(flow):
    """Return MirrorMaker's settings for a flow, as a properties file spells them."""
    settings = {"replication.policy.class": IDENTITY} if flow.is_identity else {}
    for key, starts in (("topics", flow.allowed), ("topics.exclude", flow.denied)):
        if starts:
            settings[key] = ", ".join(start.replace(".", "[.]") + ".*" for start in starts)
    return settings


def design_of(estate):
    """Return the sections of an estate's design."""
    return {"routing": {"product": estate.product}, "brokers": estate.brokers, "links": estate.links()}


def topology_text(*sections):
    """Return a topology file with one line for each link."""
    document = {key: value for part in ({"momlint": 1}, *sections) for key, value in part.items()}
    links = document.pop("links", [])
    text = "".join(f"{key}: {json.dumps(value)}\n" for key, value in document.items())
    return text + "links:\n" * bool(links) + "".join(f"  - {json.dumps(link)}\n" for link in links)
