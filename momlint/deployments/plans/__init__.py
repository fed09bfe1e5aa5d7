"""Compares two plans of a design, for ``render`` and ``check --base``.

Start with `items`. Each product has a module that lists what outlasts a restart of its brokers, and what a change of it
does. `comparison` applies those facts. `stores` lists the items that ``check --base`` needs.
"""
