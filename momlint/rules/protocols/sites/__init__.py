"""Analyses event delivery over a tree of sites: routing, ordering and failover to standby brokers.

Start with `model`, which defines the input and the bounded failover problem. `explore` searches it, `smt` cross-checks
the result, and `replay` validates each counterexample. `queries` runs these, and `rules` reports the faults.

Two events suffice to show a gap in sequence numbers, so that check needs no search and holds for any number of events.

The graph engine reduces the failover protocol to one or two subscribers, and limits its effort after the first
violation. `--engine smt` keeps all of them and may find more. The shortest trace comes from momlint's own search,
because a solver's varies between versions. It has the fewest events, then the fewest steps. Each weakened setting is
checked alone and in combination, so that a finding has one cause. Loss and reordering are separate findings, so that
ignoring one cannot hide the other. momlint replays each counterexample with all sites and clients.

With `after-forwarding`, a broker waits for downstream acknowledgements, because two consecutive crashes could otherwise
lose an event. Delivery and replication are one step, because subscribers send no acknowledgements.

No setting affects how a site chooses its active broker, so `site_states.py` in the tests checks that once: exhaustively
for three brokers and one failure, and by sampling beyond. Sites converge for these reasons:

- Brokers take over in turn. With fixed priorities, a recovered broker could become active beside another.
- Reports of a silent broker carry the number of failovers, so stale ones are ignored.
- A new active broker probes all silent brokers, and announces itself to every broker of the neighbouring sites.
"""
