"""Deployments with many filters, or with long ones."""

import random

from tests.readers.products.aws.deployments import EVENTS, SNS, Deployment, allow

#: The pattern of rule n and the body filter of subscription n, or its attribute filter if the scope is None.
FANS = {
    "sound": (lambda n: {"source": [f"shop.{n}"]}, lambda n: {"source": [f"shop.{n}"]}, "MessageBody"),
    "sound, by detail": (lambda n: {"detail": {"till": [n]}}, lambda n: {"detail": {"till": [n]}}, "MessageBody"),
    "other sources": (lambda n: {"source": [f"shop.{n}"]}, lambda n: {"source": [f"depot.{n}"]}, "MessageBody"),
    "other prefixes": (
        lambda n: {"source": [{"prefix": f"shop.{n}."}]},
        lambda n: {"source": [{"prefix": f"depot.{n}."}]},
        "MessageBody",
    ),
    "attributes": (lambda n: {"source": [f"shop.{n}"]}, lambda n: {"source": [f"shop.{n}"]}, None),
    "no grants": (lambda n: {"source": [f"shop.{n}"]}, lambda n: {"source": [f"shop.{n}"]}, "MessageBody"),
}
#: The entry of a list of values, given a word and a number.
ENTRIES = {
    "strings": lambda word, _: word,
    "numbers": lambda _, number: number,
    "prefixes": lambda word, _: {"prefix": word},
    "suffixes": lambda word, _: {"suffix": word},
    "wildcards": lambda word, _: {"wildcard": f"*{word}*"},
    "any case": lambda word, _: {"equals-ignore-case": word},
    "ranges": lambda _, number: {"numeric": [">", 2 * number, "<", 2 * number + 1]},
    "addresses": lambda _, number: {"cidr": f"10.{number // 256}.{number % 256}.0/24"},
    "exclusions": lambda word, _: {"anything-but": word},
}
LISTS = (*ENTRIES, "one exclusion", "alternatives", "malformed")


def fan(kind, size):
    """Return `size` rules that publish to one topic, which has as many subscriptions."""
    pattern, policy, scope = FANS[kind]
    deployment = Deployment()
    bus, topic = deployment.add("bus", "shop", {}, {"Name": "shop"}), deployment.store("topic", "orders")
    if kind != "no grants":
        deployment.policy(topic, allow(EVENTS, "sns:Publish", topic))
    for number in range(size):
        queue = deployment.store("queue", f"q{number}")
        deployment.rule(f"r{number}", bus, pattern(number), topic)
        deployment.subscribe(topic, queue, policy(number), scope)
        if kind != "no grants":
            deployment.policy(queue, allow(SNS, "sqs:SendMessage", queue, topic))
    return deployment


def long_pattern(kind, size):
    """Return an event pattern with `size` values."""
    rng = random.Random(0)
    words = [f"{rng.getrandbits(48):x}" for _ in range(size)]
    if kind == "alternatives":
        return {"$or": [{"detail": {"kind": words[start : start + 4]}} for start in range(0, size, 4)]}
    if kind == "one exclusion":
        return {"detail": {"kind": [{"anything-but": words}]}}
    if kind == "malformed":
        return {"detail": {"kind": [*words, {"prefix": 1}]}}
    return {"detail": {"kind": [ENTRIES[kind](word, number) for number, word in enumerate(words)]}}


def long_list(kind, size):
    """Return a rule with a `long_pattern`. Its topic has a subscription that reads the same field."""
    deployment = Deployment()
    bus, topic = deployment.add("bus", "shop", {}, {"Name": "shop"}), deployment.store("topic", "orders")
    queue = deployment.store("queue", "ledger")
    deployment.rule("many", bus, long_pattern(kind, size), topic)
    deployment.subscribe(topic, queue, {"detail": {"kind": ["other"]}}, "MessageBody")
    deployment.policy(topic, allow(EVENTS, "sns:Publish", topic))
    deployment.policy(queue, allow(SNS, "sqs:SendMessage", queue, topic))
    return deployment
