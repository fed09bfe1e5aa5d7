"""Builds scripts that configure RabbitMQ brokers."""

import json

COMPOSE = """x-plugins: &plugins [RABBITMQ_ENABLED_PLUGINS=rabbitmq_shovel]
services:
  north: {image: rabbitmq, container_name: mq-north, ports: ["15672:15672"], environment: *plugins}
  south: {image: rabbitmq, container_name: mq-south, ports: ["15673:15672"], environment: *plugins}
"""
HEAD = "#!/bin/sh\n"


def shovel(to):
    ends = {"src-uri": "amqp://", "src-exchange": "amq.topic", "dest-uri": f"amqp://{to}", "dest-exchange": "amq.topic"}
    return ends | {"src-exchange-key": "t.#"}


def ctl(to, container=None):
    prefix = f"docker exec {container} " if container else ""
    return f"{prefix}rabbitmqctl set_parameter shovel out '{json.dumps(shovel(to))}'\n"


def curl(api, to):
    return f"curl -X PUT http://{api}/api/parameters/shovel/%2F/out -d '{json.dumps({'value': shovel(to)})}'\n"
