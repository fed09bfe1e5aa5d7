"""Count deliveries between the accounts of real NATS servers. Each account has a user with the same name."""

from __future__ import annotations

import asyncio
import re
import subprocess
import time
from collections import Counter
from contextlib import contextmanager
from functools import cache

import nats

from momlint.base.versions import parse_version
from tests.brokers.processes import program, running
from tests.support.timing import stretched


@cache
def installed_version():
    output = subprocess.check_output([program("nats-server"), "-v"], text=True)
    return parse_version(output.split()[-1], "the installed server")


def deliveries(files, ports, folder, brokers, subjects, filters):
    """Publish each subject at each of the `brokers`, which are ``server`` or ``server/ACCOUNT``.

    Return the number of copies by (publisher, subject, subscriber, delivered subject). Each URL in `files` must lead
    to one connection. `filters` lists the subscriptions of every broker, or is a mapping with those of each.
    """
    with connected(files, ports, folder):
        return asyncio.run(_exchange(ports, brokers, subjects, by_broker(filters, brokers)))


def by_broker(filters, brokers):
    return filters if isinstance(filters, dict) else dict.fromkeys(brokers, filters)


@contextmanager
def connected(files, ports, folder):
    """Run the servers, and wait for one connection for each URL."""
    ends = 2 * sum(text.count("://") for text in files.values())
    with running([program("nats-server"), "-D", "-c"], files, ports, folder) as logs:
        until = time.monotonic() + stretched(20)
        while sum(_connections(path.read_text()) for path in logs.values()) < ends:
            assert time.monotonic() < until, [path.read_text() for path in logs.values()]
            time.sleep(0.05)
        yield


def _connections(log):
    # Since 2.10, a route consists of four connections.
    routes = log.count("Route connection created") // (4 if installed_version().at_least(2, 10) else 1)
    return routes + len(re.findall(r"Leafnode connection created|gateway connection (?:to|from) .*registered", log))


async def _exchange(ports, brokers, subjects, filters):
    copies, clients = Counter(), {}
    for name in brokers:
        server, _, account = name.partition("/")
        login = f"{account}:p@" if account else ""
        clients[name] = client = await nats.connect(f"nats://{login}127.0.0.1:{ports[server]}")

        async def arrived(message, name=name):
            if not message.subject.startswith("$"):
                copies[*message.data.decode().split(), name, message.subject] += 1

        for subject_filter in filters.get(name, ()):
            await client.subscribe(subject_filter, cb=arrived)
        await client.flush()
    await asyncio.sleep(stretched(0.7))  # The subscriptions propagate.
    for name, client in clients.items():
        for subject in subjects:
            await client.publish(subject, f"{name} {subject}".encode())
        await client.flush()
    await asyncio.sleep(stretched(0.4))
    for client in clients.values():
        await client.close()
    return copies
