"""Checks a topology file whose topics and allow lists are large tables, with one check for each class of topics.

    allow.csv                    topics.csv
    dc01,hub,orders              orders,dc01,dc02
    hub,dc02,dc01.orders         refunds,dc01,dc02
    dc01,hub,refunds
    hub,dc02,dc01.refunds

A *stem* is a name without the leading levels that any link adds or strips, so `dc01.orders` has the stem `orders`. The
rows of one stem are a *unit*. No message changes its stem, so the result of a unit does not depend on other units.

The units `orders` and `refunds` have the same rows apart from the stem. If the same written filters match them, they
form a *class*, and one check decides both.

A *slice* is the same topology file with the rows of some units, and passes the ordinary pipeline. Some units are
*anchors*, which are in every slice. They give it all links, all entries and the failures of all service levels.

1. `conditions` refuses every key that is not known to keep the units independent. The ordinary check runs instead.
2. `table_files` opens each table, and `rows` reads it into arrays, as its `momlint.model.topology.table_layout` says.
3. `units` groups the rows by stem, and `anchors` picks the anchors.
4. `partition` divides the other units into classes by their `signatures`, and `index` has their `counts`.
5. `slices` checks one unit of each class. If a unit has a finding, all units of its class are checked themselves.
   `folding` adds up the units without a finding.
6. `combining` merges the results, and `tallies` makes sure that they stand for all rows.

One process keeps all rows in a `catalogue`. On Spark, executors run steps 2 to 5 and send each other `blocks` of rows
(see `momlint.run.workers.spread_catalogue`).

Start with `check`.
"""
