"""Converts the short forms of a topology file to the long form, which is all that resolution and the analysers read.

    brokers: [a, b]            brokers: {a: , b: }
    links: [[a, b]]            links: [{between: [a, b]}]
    colours: {…}               failures: {colours: {…}}
    "s{n}": {for_each: …}      s1: , s2: …
    links: [["s*", a]]         links: [{between: [s1, a]}, {between: [s2, a]}]
    a: {neighbours: [b]}       links: [{between: [a, b]}]
    a: {publishes: [t]}        topics: {t: {publishers: [a]}}

`shapes` converts the first three before a document is validated. The others wait until all includes are read, because
their names may be in several files: `broker_ranges` declares the brokers, `selecting` expands the selectors, and then
`neighbours` and `topics` convert the lists of the brokers. `variables` warns of a selector that may not mean what its
author thinks, and `link_overrides` applies the exceptions to a pattern's links.

Start with `origins`. The parsed files never change, and `Origins` maps each place in the long form back to them.
"""
