"""Confirms which addresses a real leaf node dials, and which wildcards it passes on. No test depends on a pick."""

import json
import re
import socket
import time
from contextlib import ExitStack
from itertools import product

import pytest

from momlint.base.versions import parse_version
from momlint.model.network.locations import TOP, Token
from momlint.readers.products.nats.permissions import SubjectRule
from tests.brokers.nats import nats_version
from tests.brokers.processes import program, running
from tests.brokers.wire import Login, connect
from tests.support.ports import closed_port, free_ports
from tests.support.timing import HANG_SECONDS

pytestmark = pytest.mark.slow


def wait_for(log, pattern):
    """Return the first match of a pattern in a log, once it has one."""
    until = time.monotonic() + HANG_SECONDS
    while not (matches := re.findall(pattern, log.read_text(errors="replace"))):
        assert time.monotonic() < until, log.read_text(errors="replace")[-2000:]
        time.sleep(0.02)
    return matches[0]


def servers(files, ports, folder):
    return running([program("nats-server"), "-DV", "-c"], files, ports, folder)


def leaf_node(port, hubs, more=""):
    urls = ", ".join(f'"nats-leaf://127.0.0.1:{hub}"' for hub in hubs)
    return f'listen: "127.0.0.1:{port}"\nleafnodes {{ reconnect: 1, remotes: [{{ {more} urls: [{urls}] }}] }}\n'


@pytest.mark.parametrize(("more", "is_shuffled"), [("", True), ("no_randomize: true,", False)])
def test_urls_are_shuffled(more, is_shuffled, tmp_path):
    """All twelve starts pick the first of twenty URLs with a chance of 20 to the power of -12."""
    firsts = set()
    with ExitStack() as stack:
        hubs = [stack.enter_context(closed_port()) for _ in range(20)]
        (port,) = free_ports(1)
        for _ in range(12 if is_shuffled else 3):
            with servers({"leaf": leaf_node(port, hubs, more)}, {"leaf": port}, tmp_path) as logs:
                firsts.add(int(wait_for(logs["leaf"], r'as leafnode to remote server "127.0.0.1:(\d+)"')))
            if firsts != {hubs[0]}:
                break
    assert (firsts != {hubs[0]}) == is_shuffled


def wait_for_advertisement(port, advertised):
    """Wait until the hub at a leaf node port tells its leaf nodes about another port."""
    until = time.monotonic() + HANG_SECONDS
    while True:
        with socket.create_connection(("127.0.0.1", port)) as connection, connection.makefile() as lines:
            if f':{advertised}"' in lines.readline():
                return
        assert time.monotonic() < until
        time.sleep(0.02)


@pytest.mark.parametrize(("more", "is_learnt"), [("", True), ("no_advertise: true", False)])
def test_a_leaf_node_learns_the_advertised_addresses(more, is_learnt, tmp_path):
    port, first, second, first_route, second_route, first_leaf, second_leaf = free_ports(7)

    def hub(client, route, leaf):
        cluster = f'name: main, listen: "127.0.0.1:{route}", routes: ["nats://127.0.0.1:{second_route}"]'
        leafnodes = f'listen: "127.0.0.1:{leaf}"\n{more}'
        return f'listen: "127.0.0.1:{client}"\ncluster {{ {cluster} }}\nleafnodes {{ {leafnodes} }}\n'

    with servers({"second": hub(second, second_route, second_leaf)}, {"second": second}, tmp_path) as survivor:
        leaf = servers({"leaf": leaf_node(port, [first_leaf])}, {"leaf": port}, tmp_path)
        with ExitStack() as failing:
            log = failing.enter_context(
                servers({"first": hub(first, first_route, first_leaf)}, {"first": first}, tmp_path)
            )
            wait_for(log["first"], "Registering remote route")
            if is_learnt:
                wait_for_advertisement(first_leaf, second_leaf)
            with leaf as logs:
                wait_for(log["first"], r"lid:\d+ - <<- \[CONNECT")
                failing.close()
                if is_learnt:
                    wait_for(survivor["second"], "Leafnode connection created")
                else:
                    # With a second address, the leaf node would alternate between the two.
                    wait_for(logs["leaf"], r"Error trying to connect as leafnode .*attempt 2")
                    assert f":{second_leaf}" not in logs["leaf"].read_text()


@pytest.mark.parametrize("is_at_hub", [False, True])
def test_the_wildcards_that_cross_a_leaf_connection(is_at_hub, tmp_path):
    """Each pair of an allowed subject and a subscription has a first token of its own."""
    patterns = [".".join(tokens) for tokens in product(["a", "*"], ["b", "*", ">"])] + [">"]
    pairs = [(f"t{n}.{allowed}", f"t{n}.{wanted}") for n, (allowed, wanted) in enumerate(product(patterns, patterns))]
    rule = json.dumps({"allow": ["probe", *(allowed for allowed, _ in pairs)]})
    hub, leaf, uplink = free_ports(3)
    user = f"{{user: van, password: fern, permissions: {{publish: {rule}, subscribe: {rule}}}}}"
    files = {
        "hub": f'listen: "127.0.0.1:{hub}"\nleafnodes {{ listen: "127.0.0.1:{uplink}" }}\n'
        f"authorization {{ users: [{user}, {{user: app, password: fern}}] }}\n",
        "leaf": leaf_node(leaf, [uplink]).replace("nats-leaf://", "nats-leaf://van:fern@"),
    }
    logins = [Login("nats", hub, "app", "fern"), Login("nats", leaf)]
    subjects = [f"t{number}.a.b" for number in range(len(pairs))]
    with servers(files, {"hub": hub, "leaf": leaf}, tmp_path) as logs:
        wait_for(logs["leaf"], "LS[+] [$]LDS")
        with connect(logins[0] if is_at_hub else logins[1]) as receiver:
            # The probe comes last, so it arrives after each subscription and each message that crosses.
            receiver.subscribe([*(wanted for _, wanted in pairs), "probe"])
            until = time.monotonic() + HANG_SECONDS
            with connect(logins[1] if is_at_hub else logins[0]) as sender:
                for probe in ("probe", "probe again"):
                    while probe not in receiver.received:
                        assert time.monotonic() < until
                        sender.publish(subjects)
                        sender.publish(["probe"], probe.removeprefix("probe"))
                        receiver.flush()
    version = parse_version(nats_version(), "the server")
    for (allowed, wanted), subject in zip(pairs, subjects, strict=True):
        is_refused = SubjectRule((Token(allowed, TOP),)).refuses(wanted, version)
        assert is_refused == (subject not in receiver.received), (allowed, wanted)
