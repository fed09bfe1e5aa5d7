"""Runs a `ClusteredEstate` on real NATS servers that fail and return, and whose links a switchboard cuts.

The servers read the estate's own files. Only their addresses change, and a server keeps dialling those that it has
discovered.
"""

from __future__ import annotations

import re
import time
from collections import Counter
from contextlib import ExitStack, contextmanager
from itertools import combinations, count

from tests.brokers.repairs import Brokers
from tests.brokers.switchboard import Switchboard
from tests.brokers.wire import Login
from tests.support.ports import free_ports
from tests.support.timing import HANG_SECONDS

_KINDS = {"6222": "route", "7222": "gateway", "7422": "leaf"}
#: A subject that should arrive counts as lost after this many rounds. A round takes at least `_PAUSE` seconds.
_PATIENT_ROUNDS, _PAUSE = 200, 0.1
#: The result of a round counts once this many rounds in a row have had it.
_EQUAL_ROUNDS = 3
_TIMED_OUT = re.compile(r"(lid:\d+) - Leafnode connection created.*\n.*\1 - Leafnode connection closed: Read Error")


class NatsServers(Brokers):
    """The running servers of an estate."""

    def __init__(self, estate, folder):
        self._estate, self._files = estate, estate.files()
        free = iter(free_ports(len(estate.brokers) * 7))
        self._ports = {(name, kind): (next(free), next(free)) for name in estate.brokers for kind in _KINDS.values()}
        logins = {name: Login("nats", next(free), "app", "fern") for name in estate.brokers}
        super().__init__("nats-server", logins, estate.takeover, folder)
        self._switchboard = Switchboard(self._ports, self._processes.copy)
        self._stack = ExitStack()
        self._is_cut = False
        #: The hub that each leaf node has used last.
        self._hubs = {}
        self._numbers = count()

    def _start_all(self):
        self._stack.enter_context(self._switchboard)
        for name in self._estate.brokers:  # Each hub starts before its leaf nodes.
            self.start(name)

    def __exit__(self, *_):
        super().__exit__()
        self._stack.close()

    def start(self, name):
        def dialled(match):
            return f"127.0.0.1:{self._ports[match[1], _KINDS[match[2]]][0]}"

        def listener(match):
            advertised, real = self._ports[name, _KINDS[match[1]]]
            retries = "" if _KINDS[match[1]] == "leaf" else ", connect_retries: 10000"
            return f'listen: "127.0.0.1:{real}", advertise: "127.0.0.1:{advertised}"{retries}'

        text = re.sub(r"\b([a-z][0-9]):([67][24]22)\b", dialled, self._files[f"{name}.conf"])
        text = re.sub(r"port: ([67][24]22)", listener, text)
        self._run(name, text.replace("port: 4222", f'listen: "127.0.0.1:{self._logins[name].port}"'))

    def stop(self, name):
        super().stop(name)
        self._switchboard.hang_up(lambda call: name in (call.caller, call.callee))

    @contextmanager
    def with_cut(self):
        """Cut the link that the estate's scenario names."""
        self._is_cut = True
        self._switchboard.cut(lambda call: self._is_in_cut(*call))
        yield
        self._is_cut = False
        self._switchboard.cut(lambda _: False)

    def _is_in_cut(self, kind, caller, callee):
        cut_kind, first, second = self._estate.cut
        if not self._is_cut or kind != cut_kind:
            return False
        if kind == "gateway":
            return {caller[0], callee[0]} == {first[0], second[0]}
        return caller == first if kind == "leaf" else {caller, callee} == {first, second}

    def pick_again(self):
        """Start all leaf nodes afresh, and let each server pick its gateways again."""
        self._switchboard.hang_up(lambda call: call.kind == "gateway")
        leaves = [name for name in self._estate.brokers if name[0] not in self._estate.hubs]
        for name in reversed(leaves):
            self.stop(name)
        for name in leaves:
            self.start(name)

    def has_missed_a_hub(self):
        """Return whether a leaf node gave up on a working hub. It waits one second, which a busy machine exceeds."""
        logs = (self._folder / f"{remote.server}.log" for remote in self._estate.remotes)
        return any(_TIMED_OUT.search(log.read_text()) for log in logs)

    def hubs_in_use(self):
        """Return the hub of each leaf node that is connected."""
        return {call.caller: call.callee for call in sorted(self._switchboard.calls()) if call.kind == "leaf"}

    def _missing_links(self):
        """Return the routes, gateways and leaf connections that can work now, and that are not open."""
        estate, up, calls = self._estate, self._processes, self._switchboard.calls()
        self._hubs |= self.hubs_in_use()
        wanted = []
        for servers in estate.clusters.values():
            wanted += [("route", *ends) for ends in combinations(servers, 2)]
        for name in estate.hubs if estate.gateways else ():
            others = [server for other in estate.hubs if other != name for server in estate.clusters[other]]
            wanted += [("gateway", server, other) for server in estate.clusters[name] for other in others]
        for remote in estate.remotes:
            learnt = estate.clusters[self._hubs[remote.server][0]] if remote.server in self._hubs else ()
            wanted += [("leaf", remote.server, hub) for hub in (*remote.hubs, *learnt)]
        possible = [call for call in wanted if call[1] in up and call[2] in up and not self._is_in_cut(*call)]
        return {_purpose(*call) for call in possible} - {_purpose(*call) for call in calls}

    def _wait_for_links(self):
        deadline = time.monotonic() + HANG_SECONDS
        while missing := self._missing_links():
            assert time.monotonic() < deadline, f"{missing} do not connect"
            time.sleep(0.1)

    def copies(self, expected):
        """Return the copies of each subject whose two ends are served. Wait for the `expected` ones to arrive."""
        self._wait_for_links()
        served = {}
        for subject, (*homes, subscription) in self._estate.subjects.items():
            publisher, subscriber = map(self._server_of, homes)
            if publisher and subscriber:
                served[subject] = publisher, subscriber, subscription
        with ExitStack() as stack:
            clients = {name: stack.enter_context(self._client(name)) for name in self._processes}
            for _, subscriber, subscription in served.values():
                clients[subscriber].subscribe([subscription])
            suffixes = []
            for _ in range(_PATIENT_ROUNDS):
                suffixes.append(self._publish(clients, served))
                copies = sum((client.copies for client in clients.values()), Counter())
                # The copies of the last round may still be on their way.
                rounds = suffixes[-_EQUAL_ROUNDS - 1 : -1] or suffixes
                results = [{subject: copies[subject + suffix] for subject in served} for suffix in rounds]
                is_steady = results == results[:1] * _EQUAL_ROUNDS and not self._missing_links()
                if is_steady and all(results[0][subject] for subject in expected & served.keys()):
                    break
        return results[0]

    def _publish(self, clients, served):
        """Publish each subject once, and let the clients read. Return what this round adds to the payloads."""
        suffix = f" {next(self._numbers)}"
        for name, client in clients.items():
            client.publish([subject for subject, (publisher, _, _) in served.items() if publisher == name], suffix)
        time.sleep(_PAUSE)
        self._switchboard.wait_until_idle()
        for client in clients.values():
            client.flush()
        return suffix


def _purpose(kind, caller, callee):
    """Return a value that is equal for the connections which replace each other."""
    if kind == "route":
        return kind, *sorted((caller, callee))
    return (kind, caller, callee[0]) if kind == "gateway" else (kind, caller)
