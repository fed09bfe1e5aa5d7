"""Extends the routed reference and its generator to specifications of a message's path. It imports nothing of momlint.

A formula is a tuple of an operator and its operands. An atom is ``("in", variable, names)``, ``("same", left, right)``,
``("up", broker)`` or ``("normal",)``. A formula must hold on each path by itself, so CTL and LTL differ only in their
spelling.
"""

from itertools import permutations, product
from random import Random

from tests.reference.routed import Route

_CONNECTIVES = {"&": lambda left, right: left and right, "|": lambda left, right: left or right}
_CONNECTIVES["->"] = lambda left, right: right or not left


def _parts(formula):
    yield formula
    for operand in formula[1:] if formula[0] not in ("in", "same", "up") else ():
        yield from _parts(operand)


def holds(formula, message, brokers):
    """Return whether a formula holds for a message on a path. It stays at the last broker, unless that is a repeat."""
    operator, *operands = formula
    message = message | {"loc": brokers[0]}
    if operator == "in":
        return message[operands[0]] in operands[1]
    if operator == "up":
        return operands[0] not in message["failed"]
    if operator == "normal":
        return not message["failed"]
    if operator == "same":
        # Compared with `loc`, `src` and `dest` stand for the brokers that serve their clients.
        return (
            brokers[0] == message["servers"][operands[1]] if operands[0] == "loc" else message["src"] == message["dest"]
        )
    if operator == "!":
        return not holds(operands[0], message, brokers)
    if operator in _CONNECTIVES:
        return _CONNECTIVES[operator](*(holds(operand, message, brokers) for operand in operands))
    suffixes = [brokers]
    for _ in brokers:
        suffixes.append(_rest(suffixes[-1]))
    values = [holds(operands[-1], message, suffix) for suffix in suffixes]
    if operator == "U":
        return any(values) and all(holds(operands[0], message, suffix) for suffix in suffixes[: values.index(True)])
    return {"X": values[1], "F": any(values), "G": all(values)}[operator]


def _rest(brokers):
    """Return a path without its first step. A loop goes on for ever."""
    if len(brokers) > 1 and brokers[0] == brokers[-1]:
        return (*brokers[1:], brokers[1])
    return brokers[1:] or brokers


def _messages(network, formula, *, with_exempt=False):
    """Yield each message that a formula covers, with its scenario."""
    routes = [(None, *pair) for pair in product(network.brokers, repeat=2)]
    if any(part[:2] == ("in", "topic") for part in _parts(formula)):
        routes = network.routes()
    for scenario, (topic, source, dest) in product(network.scenarios(), routes):
        failed = scenario.failed
        is_exempt = _is_only_tolerated(scenario) and None in network.servers(failed, Route(topic, source, dest))
        if is_exempt and not with_exempt:
            continue
        # Clients without a working failover target stay at their failed broker.
        start = network.server(failed, source, "publishers") or source
        goal = network.server(failed, dest, "subscribers") or dest
        message = {"src": source, "dest": dest, "topic": topic, "colour": scenario.colour, "failed": failed}
        yield scenario, message | {"servers": {"src": start, "dest": goal}}


def _is_only_tolerated(scenario):
    return scenario.colour is None and bool(scenario.failed)


def _is_excused(network, message):
    """Return whether `unprotected` lets a tolerated failure cut the route of a message."""
    start, goal = message["servers"].values()
    failed, route = message["failed"], Route(message["topic"], message["src"], message["dest"])
    return goal not in network.reachable(failed, start) and not all(network.ends_reach_core(failed, route))


def exempting_failures(network, formula):
    """Return the failures that exempt or excuse a message which meets the premise of a formula."""
    failures = set()
    for scenario, message in _messages(network, formula, with_exempt=True):
        servers = message["servers"]
        if not holds(formula[1], message, (servers["src"],)):
            continue
        if not scenario.failed.isdisjoint(servers.values()) or _is_excused(network, message):
            failures.add(scenario.failed)
    return failures


def spec_result(network, formula, *, with_tolerated=True):
    """Return ``holds``, ``fails``, or ``doubted`` if only another tie or a tolerated failure violates a formula."""
    result = "holds"
    for scenario, message in _messages(network, formula):
        if network.recovery and scenario.colour is None:
            continue  # The brokers have no table to follow.
        start, goal = message["servers"].values()
        if not holds(formula[1], message, (start,)):
            continue  # The premise is about the start of a path.
        if _is_only_tolerated(scenario) and (not with_tolerated or _is_excused(network, message)):
            continue
        for closed in network.unused_uplinks(scenario.failed, start, goal):
            paths = network.paths(scenario, start, goal, closed)
            first, *tied = (holds(formula, message, path.brokers) for path in paths)
            if not first and not _is_only_tolerated(scenario):
                return "fails"
            result = result if first and all(tied) else "doubted"
    return result


def has_impossible_premise(network, formula):
    """Return whether no message meets the premise of an implication, which is about the start of its path."""
    messages = (message for _, message in _messages(network, formula))
    return not any(holds(formula[1], message, (message["servers"]["src"],)) for message in messages)


def holds_on_any_path(network, formula):
    """Return whether a formula holds on all paths of at most two hops, whatever the links are."""
    for _, message in _messages(network, formula):
        start = message["servers"]["src"]
        others = [name for name in network.brokers if name != start]
        for hops in (0, 1, 2):
            if not all(holds(formula, message, (start, *onward)) for onward in permutations(others, hops)):
                return False
    return True


def random_formula(rng, network):
    """Return a formula about the paths of a few messages, so that it often holds and often only just fails."""
    brokers = list(network.brokers)
    route = rng.choice(network.routes())
    scope = ("&", ("in", "src", rng.sample(brokers, 1)), ("in", "dest", rng.sample(brokers, rng.choice([1, 1, 2]))))
    if network.topics and not any("/" in name or name == "again" for name in network.topics) and rng.random() < 0.4:
        scope = ("in", "topic", [route.topic])
    if network.colours and rng.random() < 0.4:
        scope = ("&", scope, rng.choice([("in", "colour", rng.sample(list(network.colours), 1)), ("normal",)]))
    elif not network.takeover and rng.random() < 0.2:
        scope = ("&", scope, ("up", rng.choice(brokers)))
    elif rng.random() < 0.15:
        # These conditions often leave no message.
        some = rng.sample(brokers, 2)
        scope = ("&", scope, rng.choice([("in", "src", some), ("in", "loc", some), ("!", ("up", some[0]))]))
    avoids = ("G", ("!", ("in", "loc", rng.sample(brokers, 1))))
    is_near = ("X", ("X", ("same", "loc", "dest")))
    return ("->", scope, rng.choice([avoids, avoids, is_near, *(_random_path_formula(rng, brokers, 3) for _ in "ab")]))


def _random_path_formula(rng, brokers, depth):
    if not depth:
        places = ("in", "loc", rng.sample(brokers, rng.randint(1, 3)))
        return rng.choice([places, places, ("same", "loc", "dest"), ("same", "loc", "src"), ("same", "src", "dest")])
    operator = rng.choice(["X", "F", "G", "U", "!", "&", "|", "->"])
    count = 1 if operator in ("X", "F", "G", "!") else 2
    return (operator, *(_random_path_formula(rng, brokers, rng.randrange(depth)) for _ in range(count)))


def random_spec(rng, network, name):
    """Return a specification whose formula is still a tuple."""
    return {"name": name, rng.choice(["ctl", "ltl"]): random_formula(rng, network)}


def formula_of(spec):
    """Return the formula of a specification."""
    return spec.get("ctl") or spec["ltl"]


def written_spec(spec):
    """Return a specification whose formula is text."""
    logic = "ctl" if "ctl" in spec else "ltl"
    if isinstance(spec[logic], str):
        return spec
    return spec | {logic: _written(Random(str(spec[logic])), spec[logic], logic)}


def _written(rng, formula, logic):
    """Return the text of a formula in ``ctl``, with random quantifiers, or in ``ltl``."""
    operator, *operands = formula
    if operator == "in":
        names = [name if name.isascii() and name.isalnum() else f'"{name}"' for name in operands[1]]
        return f"{operands[0]} in {{{', '.join(names)}}}"
    if operator == "same":
        return " = ".join(operands)
    if operator == "up":
        return f"{operands[0]}.state"
    if operator == "normal":
        return "colour = normal"
    texts = [f"({_written(rng, operand, logic)})" for operand in operands]
    quantifier = rng.choice("AE") if logic == "ctl" and operator in "XFGU" else ""
    if len(texts) == 1:
        return f"{quantifier}{operator} {texts[0]}"
    text = f" {operator} ".join(texts)
    return f"{quantifier} [ {text} ]" if quantifier else text
