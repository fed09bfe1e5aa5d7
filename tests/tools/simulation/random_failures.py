"""Simulates small designs with random broker failures within the search bound."""

from __future__ import annotations

from collections.abc import Iterator
from random import Random

from momlint.rules.protocols.sites.model import FailoverModel, Fault
from momlint.tools.simulation.delivery import DeliverySimulation
from momlint.tools.simulation.scripts import Publish, Step, Wait
from momlint.tools.simulation.sites import DeliveryOutcome
from tests.tools.simulation.trace_driver import setting_of, subscribed

#: Milliseconds after which every subscription is known.
SETTLED = 5_000


def run_with_failures(world: FailoverModel, random: Random) -> tuple[DeliverySimulation, DeliveryOutcome]:
    """Run a random script within the bound while brokers crash or freeze temporarily."""
    of = setting_of(world)
    publishing = [n for n, member in enumerate(world.members) if member.publishes]
    chosen = random.sample(publishing, min(len(publishing), world.bound.publishers))
    steps: list[Step] = [*subscribed(of), Wait(SETTLED, 1)]
    for _ in range(random.randint(1, world.bound.events)):
        who = random.choice(chosen)
        steps.append(Publish(f"c{who}", random.choice(world.members[who].publishes), 1, 0, 1))
        steps.append(Wait(random.choice([0, 0, 0, 1, 3, 10, 600]), 1))
    # Each failure happens shortly after a randomly chosen log line.
    moments = sorted(random.randint(1, 14) for _ in range(random.randint(0, world.bound.crashes)))
    failed = [0] * len(world.parents)
    lines = 0

    def watch(run: DeliverySimulation, line: str) -> None:
        nonlocal lines
        if run.env.now < SETTLED or " → " not in line:
            return
        lines += 1
        for _ in range(moments.count(lines)):
            willing = [n for n, spare in enumerate(world.spare) if failed[n] < spare]
            if not willing:
                return
            site = random.choice(willing)
            failed[site] += 1
            broker = run.brokers[run.sites[site].active]
            delay = random.choice([0, 0.05, 0.3, 1, 1.2, 3])
            if random.random() < 0.6:
                run.network.after(delay, lambda broker=broker: broker.inject("crash"))  # type: ignore[misc]
            else:
                back = delay + random.choice([20, 600, 3000])
                run.network.after(delay, lambda broker=broker: broker.inject("freeze"))  # type: ignore[misc]
                run.network.after(back, lambda broker=broker: broker.inject("unfreeze"))  # type: ignore[misc]

    run = DeliverySimulation(of, of.policy, steps, random.randrange(10**6), watch)
    return run, run.outcome()


def unsettled(run: DeliverySimulation) -> Iterator[str]:
    """Yield the inconsistencies in the sites after a run. An undetected crash does not count."""
    for site in run.sites:
        active = [name for name, state in site.states.items() if state == "active"]
        if active != [site.active]:
            yield f"active are {active}"
        if run.brokers[site.active].crashed:
            continue
        for name in site.clients:
            if run.clients[name].presumed_active[site.index] != site.active:
                yield f"{name} does not know about {site.active}"
        for name, state in site.states.items():
            broker = run.brokers[name]
            if name != site.active and not broker.crashed:
                if state != "standby":
                    yield f"{name} lives and is {state}"
                if broker.outbox or broker.jobs or broker._work:
                    yield f"{name} is no longer active and has something pending"
            elif broker.crashed and state == "suspected":
                yield f"{name} has crashed and is suspected forever"
        for other in run.network.setting.neighbours[site.index]:
            near = run.sites[other]
            if not run.brokers[near.active].crashed and near.presumed_active[site.index] != site.active:
                yield f"{near.active} does not know about {site.active}"


def seen_in(outcome: DeliveryOutcome, world: FailoverModel) -> set[Fault]:
    """Return the faults of MOM826 to MOM829 that affected the checked subscribers in a run."""
    checked = {f"c{n}" for n, member in enumerate(world.members) if member.checked}
    found: set[Fault] = set()
    if any(entry.subscriber in checked for entry in (*outcome.lost, *outcome.missed)):
        found.add("lost")
    if any(entry.subscriber in checked for entry in outcome.duplicates):
        found.add("twice")
    if any({violation.subscriber, violation.other} & checked for violation in outcome.disorder):
        found.add("order")
    return found
