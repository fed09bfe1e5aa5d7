"""Writes one network of brokers in every packaging that can express it. The first packaging is plain files."""

from tests.readers.inputs.packagings import jms, kafka, mosquitto, nats, rabbitmq

PRODUCTS = {
    "mosquitto": mosquitto.packagings,
    "nats": nats.packagings,
    "rabbitmq": rabbitmq.packagings,
    "kafka": kafka.packagings,
    "activemq": jms.activemq_packagings,
    "artemis": jms.artemis_packagings,
}
