"""Advises on a ``routing.product``, a link's ``kind`` or a ``tolerate`` that is a real word, but not one of momlint."""

from __future__ import annotations

from typing import Final

#: The ``routing`` section to write for other products. The values are those of their configuration files' defaults.
ROUTING_OF_OTHERS: Final = {
    "{product: kafka}": "mirrormaker mirrormaker2 mm2 redpanda confluent msk strimzi",
    "{product: qpid}": "skupper qdrouterd",
    "{protocol: relay, syntax: jms, guard: {visited: broker, once: true, hops: 1}}": "activemq",
    "{protocol: relay, syntax: amqp, guard: {split_horizon: connection}}": "artemis",
    "{protocol: relay, syntax: mqtt}": "emqx hivemq nanomq rsmb vernemq mqtt",
}
#: What else to write for a product whose kinds of link differ in their loop prevention.
_LINK_ADVICE: Final = {
    "artemis": ", which describes AMQP federation; also give `unguarded: true` to each core bridge, AMQP sender and "
    "AMQP receiver, and `max_hops: 1` to each link of core federation",
}
_ANY_PRODUCT: Final = (
    "for another product, write `routing: {protocol: relay, syntax: mqtt}` with its own `syntax` and `guard` if its "
    "brokers bridge, or `routing: {protocol: shortest-path}` if they compute routes"
)
_DUPLICATES: Final = "write `allow` if the subscribers accept several copies; without the key, each must get one"
_KIND_ADVICE: Final = {
    "write `route`, which joins the servers of a NATS cluster": "cluster mesh",
    "write `gateway`, which joins the clusters of a NATS supercluster": "supercluster",
    "write `leaf`, and name the leaf node first": "leafnode leafnodes remote",
    "write `leaf` or `gateway`, and `durable: true`, which stands for a JetStream source; the key `placement` of a "
    "topic names the cluster of its stream": "source sources sourcing jetstream jetstreamsource streamsource stream",
    "remove `kind`: with `product: kafka`, a link is a flow that adds the name of its source": "default mirror mm2 "
    "mirrormaker prefix defaultreplicationpolicy",
    "remove `kind`: with `product: mosquitto`, a link is a bridge": "bridge mqtt",
    "write `identity`": "identityreplicationpolicy",
    "write `federation`, from the upstream to the downstream": "upstream downstream federated federate",
    "write `shovel`, from the source to the destination": "dynamicshovel staticshovel",
}
#: The advice for a word of ``tolerate``, without a leading ``single``, ``one`` or ``any`` and a final s.
_TOLERATE_ADVICE: Final = {
    "write `{zones: 1}`; in a design, also give the brokers a `zone`": "zone az availabilityzone rack",
    "write `{sites: 1}`, and give the brokers a `site`": "site region datacenter datacentre dc",
    "write `{clusters: 1}`": "cluster",
    "write `single-broker`, which also counts a broker of a cluster": "node member server broker",
}


def advice_for_word(path: tuple[str | int, ...], word: str, *, is_misspelt: bool) -> str | None:
    """Return the help for an invalid keyword at `path`, or None if the usual one applies."""
    plain = "".join(letter for letter in word.lower() if letter.isalnum())
    if path == ("routing", "product"):
        for routing, products in ROUTING_OF_OTHERS.items():
            if plain in products.split():
                return f"write `routing: {routing}`{_LINK_ADVICE.get(plain, '')}"
        return None if is_misspelt else _ANY_PRODUCT
    if path[0] == "links" and path[2:] == ("kind",):
        return next((advice for advice, words in _KIND_ADVICE.items() if plain in words.split()), None)
    if path[0] == "topics" and path[2:] == ("duplicates",):
        return _DUPLICATES
    if "tolerate" in path[-2:]:
        if plain.isdigit():
            return f"say what may fail, as in `{{brokers: {plain}}}` or `{{links: {plain}}}`"
        noun = plain.removeprefix("single").removeprefix("one").removeprefix("any").removesuffix("s")
        return next((advice for advice, nouns in _TOLERATE_ADVICE.items() if noun in nouns.split()), None)
    return None
