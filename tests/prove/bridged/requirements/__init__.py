"""Compares momlint with an independent walker on random deployments with requirements and colours.

The deployments are Mosquitto bridges, RabbitMQ federations and topology files. The tests compare the verdict, each
requirement's violations and routes, and each finding's witness. The walker does not require MOM802, or a duplicate that
depends on the connections of a loop. Its topics have no empty levels and no ``$`` levels.
"""
