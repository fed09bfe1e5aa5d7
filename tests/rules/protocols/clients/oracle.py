"""Reimplements the client semantics from docs/routed/check-protocols.md as an independent oracle.

A configuration is (workers, retained, clients). The oracle tracks every fact that a formula mentions and merges no
states. The search is breadth first, so the first hit is a shortest trace.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from itertools import combinations_with_replacement, permutations
from typing import Any

import yaml

IDLE = None


class TooMany(Exception):
    """The search exceeded the test's configuration limit."""


class Client(tuple):
    """A client as (role, state, online, lists, queue, facts), with facts such as ("received", "m")."""


class Oracle:
    def __init__(self, text: str) -> None:
        section = yaml.load(text, yaml.CSafeLoader)["pubsub"]
        self.messages = {
            name: {"topic": "main", "retained": False, **(entry or {})} for name, entry in section["messages"].items()
        }
        given = {"workers": 1, "list": "snapshot", "notify": "atomic", "on_error": "skip", "qos": 0, "session": "clean"}
        self.broker = {**given, **(section.get("broker") or {})}
        self.roles = {
            name: {"count": "any", "offline": False, "crash": False, "steps": [], **entry}
            for name, entry in section["clients"].items()
        }
        # `on` appears only inside longer strings here, so YAML 1.1 does not read it as a Boolean.
        self.properties = [
            entry["never"] if isinstance(entry["never"], list) else [entry["never"]] for entry in section["properties"]
        ]
        formulas = [f for p in self.properties for f in p]
        formulas += [step.get("if", "") for role in self.roles.values() for step in role["steps"]]
        self.mentioned = set(re.findall(r"\w+\(\w+\)", " ".join(formulas)))
        self.states = {state for role in self.roles.values() for state in self.states_of(role)}
        self.compiled: dict[str, Any] = {}
        #: The (role, step index) of every step taken during the search.
        self.taken: set[tuple[str, int]] = set()
        # A search meets the same few clients in many configurations.
        self.holds, self.receive = cache(self.holds), cache(self.receive)

    @staticmethod
    def states_of(role: dict[str, Any]) -> set[str]:
        found = {role["start"]}
        for step in role["steps"]:
            found |= set(step["from"] if isinstance(step["from"], list) else [step["from"]])
            found |= {step["to"]} if "to" in step else set()
        return found

    # -- formulas: Python's own `and`, `or`, `not`

    def holds(self, formula: str, client: tuple[Any, ...]) -> bool:
        role, state, online, lists, _queue, facts = client
        code = self.compiled.get(formula)
        if code is None:

            def word(match: re.Match[str]) -> str:
                name, argument = match[1], match[3]
                if name in ("and", "or", "not") and argument is None:
                    return name
                if name == "true":
                    return "True"
                if argument is not None:
                    return f"ask({name!r}, {argument!r})"
                return f"is_({name!r})"

            expression = re.sub(r"([\w.]+)(\((\w+)\))?", word, formula)
            code = self.compiled[formula] = compile(expression, formula, "eval")

        def ask(name: str, argument: str) -> bool:
            if name == "subscribed":
                return argument in lists
            return (name, argument) in facts

        def is_(name: str) -> bool:
            if name == "connected":
                return online
            if name == "subscribed":
                return bool(lists)
            if "." in name:
                return (role, state) == tuple(name.split("."))
            return name in (role, state)

        return bool(eval(code, {"ask": ask, "is_": is_}))

    def fact(self, facts: frozenset[Any], name: str, argument: str) -> frozenset[Any]:
        needed = f"{name}({argument})" in self.mentioned or (
            name == "received" and f"twice({argument})" in self.mentioned
        )
        return facts | {(name, argument)} if needed else facts

    def fits(self, step: dict[str, Any], client: tuple[Any, ...]) -> bool:
        sources = step["from"] if isinstance(step["from"], list) else [step["from"]]
        return client[1] in sources and ("if" not in step or self.holds(step["if"], client))

    def receive(self, client: tuple[Any, ...], message: str) -> tuple[Any, ...]:
        role, state, online, lists, queue, facts = client
        for number, step in enumerate(self.roles[role]["steps"]):
            if step["do"] == f"on {message}" and self.fits(step, client):
                self.taken.add((role, number))
                state = step.get("to", state)
                break
        if ("received", message) in facts:
            facts = self.fact(facts, "twice", message)
        facts = self.fact(facts, "received", message)
        if self.messages[message]["topic"] not in lists:
            facts = self.fact(facts, "late", message)
        return (role, state, online, lists, queue, facts)

    # -- steps

    def start(self, roles: tuple[str, ...]) -> tuple[Any, ...]:
        clients = tuple(
            (name, self.roles[name]["start"], not self.roles[name]["offline"], frozenset(), frozenset(), frozenset())
            for name in roles
        )
        return ((IDLE,) * self.broker["workers"], (), clients)

    def successors(self, config: tuple[Any, ...]) -> Iterator[tuple[Any, ...]]:
        workers, retained, clients = config
        for who, client in enumerate(clients):
            for number, step in enumerate(self.roles[client[0]]["steps"]):
                verb, _, what = step["do"].partition(" ")
                if verb == "on" or client[2] == (verb == "connect") or not self.fits(step, client):
                    continue
                for after in self.act(config, who, verb, what, step.get("to", client[1])):
                    self.taken.add((client[0], number))
                    yield after
            if self.roles[client[0]]["crash"] and client[2]:
                yield workers, retained, _with(clients, who, (*client[:2], False, *client[3:]))
        for which, task in enumerate(workers):
            if task is not IDLE:
                yield from self.work(config, which, task)

    def act(self, config: tuple[Any, ...], who: int, verb: str, what: str, to: str) -> Iterator[tuple[Any, ...]]:
        workers, retained, clients = config
        role, _, online, lists, queue, facts = clients[who]
        moved = (role, to, online, lists, queue, facts)
        if verb == "subscribe":
            moved = (role, to, online, lists | {what}, queue, self.fact(facts, "ever_subscribed", what))
            last = dict(retained).get(what)
            if last is not None:
                moved = self.receive(moved, last)
        elif verb == "unsubscribe":
            moved = (role, to, online, lists - {what}, queue, facts)
        elif verb == "disconnect":
            moved = (role, to, False, lists if self.broker["session"] == "persistent" else frozenset(), queue, facts)
        elif verb == "connect":
            moved = (role, to, True, lists, frozenset() if self.broker["session"] == "persistent" else queue, facts)
            if self.broker["session"] == "persistent":
                for message in self.messages:
                    if message in queue:
                        moved = self.receive(moved, message)
        if verb != "publish":
            yield workers, retained, _with(clients, who, moved)
            return
        topic = self.messages[what]["topic"]
        if self.messages[what]["retained"]:
            retained = tuple(sorted({**dict(retained), topic: what}.items()))
        copy = frozenset(number for number, client in enumerate(clients) if topic in client[3])
        owed = (
            frozenset(number for number in copy if clients[number][2])
            if f"missed({what})" in self.mentioned
            else frozenset()
        )
        task = (what, copy if self.broker["list"] == "snapshot" else frozenset(), frozenset(), owed)
        for which, held in enumerate(workers):
            if held is IDLE:
                yield _with(workers, which, task), retained, _with(clients, who, moved)

    def targets(self, task: tuple[Any, ...], clients: tuple[Any, ...]) -> list[int]:
        message, copy, done, _ = task
        topic = self.messages[message]["topic"]
        live = self.broker["list"] == "live"
        return [n for n, client in enumerate(clients) if (topic in client[3] if live else n in copy) and n not in done]

    def free(self, config: tuple[Any, ...], which: int, task: tuple[Any, ...]) -> tuple[Any, ...]:
        workers, retained, clients = config
        for number in task[3]:
            *rest, facts = clients[number]
            clients = _with(clients, number, (*rest, self.fact(facts, "missed", task[0])))
        return _with(workers, which, IDLE), retained, clients

    def work(self, config: tuple[Any, ...], which: int, task: tuple[Any, ...]) -> Iterator[tuple[Any, ...]]:
        workers, retained, clients = config
        message, copy, done, owed = task
        targets = self.targets(task, clients)
        persistent = self.broker["session"] == "persistent"
        if self.broker["notify"] == "atomic":
            for number in targets:
                if clients[number][2]:
                    clients, owed = _with(clients, number, self.receive(clients[number], message)), owed - {number}
                elif persistent:
                    role, state, online, lists, queue, facts = clients[number]
                    clients = _with(clients, number, (role, state, online, lists, queue | {message}, facts))
                    owed = owed - {number}
            yield self.free((workers, retained, clients), which, (message, copy, done, owed))
            return
        for number in targets:
            role, state, online, lists, queue, facts = clients[number]
            if online:
                after = _with(clients, number, self.receive(clients[number], message))
                left = owed - {number}
                yield _with(workers, which, (message, copy, done | {number}, left)), retained, after
                if int(self.broker["qos"]) == 1:
                    yield _with(workers, which, (message, copy, done, left)), retained, after
            elif persistent:
                after = _with(clients, number, (role, state, online, lists, queue | {message}, facts))
                yield _with(workers, which, (message, copy, done | {number}, owed - {number})), retained, after
            else:
                yield _with(workers, which, (message, copy, done | {number}, owed)), retained, clients
        if not targets or self.broker["on_error"] == "abort":
            yield self.free(config, which, task)

    # -- verdicts

    def violates(self, config: tuple[Any, ...], never: list[str]) -> bool:
        clients = config[2]
        return any(
            all(self.holds(formula, client) for formula, client in zip(never, chosen, strict=True))
            for chosen in permutations(clients, len(never))
        )

    def canonical(self, config: tuple[Any, ...]) -> tuple[Any, ...]:
        """Sort the interchangeable clients into a canonical order."""
        workers, retained, clients = config
        parts = [part for task in workers if task is not IDLE for part in task[1:]]

        def look(number: int) -> Any:
            return _sortable(clients[number]), [number in part for part in parts]

        order = sorted(range(len(clients)), key=look)
        if order == sorted(order):
            return config
        place = {old: new for new, old in enumerate(order)}
        moved = tuple(
            IDLE if task is IDLE else (task[0], *(frozenset(place[n] for n in part) for part in task[1:]))
            for task in workers
        )
        return moved, retained, tuple(clients[number] for number in order)

    def splits(self, clients: int) -> Iterator[tuple[str, ...]]:
        fixed = [name for name, role in self.roles.items() if role["count"] != "any" for _ in range(role["count"])]
        free = [name for name, role in self.roles.items() if role["count"] == "any"]
        if clients >= len(fixed):
            for more in combinations_with_replacement(free, clients - len(fixed)):
                yield (*fixed, *more)

    def shortest(self, never: list[str], clients: int, most: int = 100_000) -> int | None:
        """Return the length of a shortest trace with `clients` clients, or None. May raise `TooMany`."""
        layer = list(dict.fromkeys(self.canonical(self.start(roles)) for roles in self.splits(clients)))
        known, met = set(layer), set(layer)
        steps = 0
        while layer:
            for config in layer:
                if self.violates(config, never):
                    return steps
            after = []
            for config in layer:
                for found in self.successors(config):
                    if found in met:
                        continue
                    met.add(found)
                    canonical = self.canonical(found)
                    if canonical not in known:
                        known.add(canonical)
                        after.append(canonical)
            if len(known) > most:
                raise TooMany
            layer, steps = after, steps + 1
        return None


@cache
def _sortable(client: tuple[Any, ...]) -> tuple[Any, ...]:
    role, state, online, lists, queue, facts = client
    return role, state, online, sorted(lists), sorted(queue), sorted(facts)


def _with(items: tuple[Any, ...], index: int, item: Any) -> tuple[Any, ...]:
    return (*items[:index], item, *items[index + 1 :])
