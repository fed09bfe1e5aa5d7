"""Converts the short forms of a topology file to the long form, which is all that resolution and the analysers read.

    brokers: [a, b]            brokers: {a: , b: }
    links: [[a, b]]            links: [{between: [a, b]}]
    colours: {…}               failures: {colours: {…}}
    "s{n}": {for_each: …}      s1: , s2: …
    links: [["s*", a]]         links: [{between: [s1, a]}, {between: [s2, a]}]
    a: {neighbours: [b]}       links: [{between: [a, b]}]
    a: {publishes: [t]}        topics: {t: {publishers: [a]}}

`shapes` converts the first three before a document is validated. The others wait until all includes are read, because
their names may be in several files:

1. `row_tables` opens each table, and warns of the rows that are not data. `row_values` finds its columns and checks
   the cells.
2. `broker_ranges` declares the brokers.
3. `selecting` expands the selectors, with `link_selectors` and `topic_selectors`. `variables`, `row_selectors` and
   `exceptions` report one that may not mean what its author thinks. `products` adds the keys that ``routing.product``
   supplies. `unknown_cells` reports a column that names no brokers, and `cell_typos` the cells that a selector misses.
4. `broker_lists` converts the lists of the brokers.

The manual leaves out these rare cases:

- A variable takes the value that ``for_each`` gave its broker, then any other declared value, then the shortest text.
  One that occurs twice in a pattern needs the same text, and one that occurs once in its entry acts like ``*``. A
  broker with several matching tags binds each. A variable is replaced in every string of its entry but ``message``.
- Overlapping meshes share a link if they give it the same attributes. An override with ``between`` makes a one-way
  link two-way, unless a selector also makes the opposite link.
- Brokers with equal values share one entry of a fleet. Entries with equal keys get a label, as in ``cmd for site-1``.
- The links of ``neighbours`` follow the document's ``links``, and `plan` numbers its scenarios in that order.

Start with `origins`. The parsed files never change, and `Origins` maps each place in the long form back to them.
"""
