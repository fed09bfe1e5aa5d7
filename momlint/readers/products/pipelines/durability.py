"""Decides whether the messages of a pipeline's input or output survive an outage."""

from __future__ import annotations

from momlint.base.phrasing import phrase
from momlint.model.facts.durability import KEPT, Durability, worst
from momlint.model.network.durability import lost, lost_by, unknown
from momlint.model.network.locations import At, Token
from momlint.readers.products.mqtt.sessions import clean_session, qos_durability
from momlint.readers.products.pipelines.terminals import PROTOCOLS, Terminals
from momlint.source.values import Table


def terminal_durability(terminals: Terminals, kind: str, settings: Table, at: At, *, consumes: bool) -> Durability:
    """Return the durability of the component of type `kind` at `at`. A pipeline retries an output that fails."""
    broker = terminals.broker

    def setting(key: str, default: str, table: Table = settings) -> Token:
        scalar = table.scalar(key)
        return Token(default, at) if scalar is None else Token(terminals.text(table, key), terminals.at(scalar))

    if kind == "nats":
        return lost(broker, at, phrase("core-nats"), "store the subjects in a stream, and use `nats_jetstream`")
    if kind == "mqtt" and not consumes:
        return qos_durability(broker, setting("qos", "1"))._replace(needs_qos=False)
    replays = setting("auto_replay_nacks", "true")
    retry = KEPT
    if replays.text != "true":
        retry = unknown(broker, replays.at, phrase("setting-may-apply", key="auto_replay_nacks"), "set it to `true`")
    if kind == "mqtt":
        session = clean_session(broker, "clean_session", setting("clean_session", "true"))
        if "dynamic_client_id_suffix" in settings or not terminals.text(settings, "client_id"):
            session = worst(session, unknown(broker, at, phrase("client-id-changes"), "set a fixed `client_id`"))
        return worst(qos_durability(broker, setting("qos", "1")), session, retry)
    if not consumes:
        return KEPT
    if PROTOCOLS[kind] == "kafka" and not terminals.text(settings, "consumer_group"):
        return unknown(broker, at, phrase("offset-not-stored"), "set `consumer_group`")
    if kind == "amqp_0_9":
        ack, declare = setting("auto_ack", "false"), settings.table("queue_declare")
        parts = [lost_by(broker, ack, ack.text != "false", phrase("early-acknowledgement"), "set it to `false`")]
        if terminals.is_set(declare, "enabled"):
            durable, deletes = setting("durable", "true", declare), setting("auto_delete", "false", declare)
            advice = "declare the queue as durable, without auto-delete; drain an existing queue before you replace it"
            parts.append(lost_by(broker, durable, durable.text != "true", phrase("transient-queue"), advice))
            parts.append(
                lost_by(broker, deletes, deletes.text != "false", phrase("queue-deleted-with-consumer"), advice)
            )
            if "arguments" in declare:
                parts.append(unknown(broker, at, phrase("setting-may-apply", key="arguments")))
        return worst(*parts)
    return retry
