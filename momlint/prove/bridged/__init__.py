"""Searches bridged topologies, in which a broker forwards a message over every link whose filter matches.

Start with `loops.search`, which follows every published message, and then read `deliveries.requirements`.

- `graph` is the graph engine, which follows one topic class. `confirm` repeats its answers on a solver.
- `choices` handles the decisions that brokers make at run time.
- `requirements` lists what must hold, and `reductions` shrinks a large topology.
- `loops`, `deliveries`, `failures`, `durability`, `stores` and `specifications` each decide one kind of property.

``docs/contributing/glossary.md`` defines the terms that these packages share.
"""
