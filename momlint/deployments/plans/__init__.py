"""Compares two plans of a design, for ``render`` and ``check --base``.

Start with `comparison`. Each product has a module that lists what outlasts a restart of its brokers, and what a change
of it does. `strimzi` amends that of Kafka, and `stores` lists the items that ``check --base`` needs.
"""
