"""Defines what a topology file means, and compares momlint with that definition. See README.md here.

The manual leaves the rare cases below to these programs.

Both kinds of topology:

- Sharing is not transitive. ``md/eu`` and ``md/us`` both overlap ``md/#``, but share nothing with each other.
- The *core* is the protected brokers that relay. A tolerated failure exempts a route with no path if an unprotected
  publisher has no path to the core, or an unprotected subscriber has none from it. A route that only passes through an
  unprotected broker stays required. `diff` does not count an exempt route as broken.
- An ``external`` broker fails like any other, and two opposite one-way links count as two.
- A broker's *own entries* list it, or require a route from it. Its failover targets must outlast their failures.
  ``unprotected`` applies to a colour only for the entries that tolerate its failure.

Routed topologies:

- A wildcard of another syntax is plain text. ``processing_ms`` counts towards budgets, but not towards ``metric``.
- A row names a neighbour and not a link, and cannot depend on the source of a message. Once it is withdrawn, the next
  wider row applies, or else the computed path. A next hop is a pattern only if that is also the row's one destination.
- In a failure that only other entries tolerate, a message may be dropped or late, but must not loop. That
  includes a route without a path. A file without service levels only reports or exempts the cut of such a route.

Bridged topologies, in `bridged`:

- A publisher and a subscriber on one broker are a route, which a ``takeover`` can pull apart. The verdict counts it
  only if its entry has no other route. ``never`` spares a publisher's own broker, but not its failover target.
- An entry with ``never`` and no subscribers only forbids (`Reference._counts_for`). If ``never`` leaves a subscriber
  without any publisher, that is an error. In a deployment, ``never`` binds no other entry.
- An entry without publishers can count as a subscription (`Reference._is_subscription`). An entry's subscribers require
  the ``publications`` within its budgets. ``$share/group/filter`` counts as a subscription to its filter.
- A ``local`` subscription is an AMQP binding, and does not move with a takeover (`Scenario.server`).
- A subscription that only a renamed topic would match gets a warning or an error (`Reference._subscribed`). So a
  command that reaches one site as ``cmd/stop`` is not required at the other sites.
- A route is *connected* along the directions of the links, whatever their filters, limits and ``transit``. A takeover
  that moves a connected client to a disconnected target loses messages (MOM803), and is no cut that a user can accept.
- A link can stay at a standby once every earlier address can fail, and at any address if its connection can fail
  (`Reference._places_after_repairs`).

Bridged topologies, in `bridged_flow` and `bridged_topics`:

- The sender's ``split_horizon`` and ``hops`` count, and each receiver's own ``visited``. A link with a ``counter`` has
  only its own limit. A message may go back over an ``unguarded`` link, but not over one that ``forgets``.
- A message that returns to its publisher's broker is a duplicate. Messages from different topics are no duplicates
  under one fixed ``to``, which gets no ``prefix``. An ``external`` broker needs a declared subscriber to have any.
- A subscription never revisits a broker on its way to the publishers, and the tightest ``demand_hops`` counts.
- The latencies decide which copy a ``deduplicated`` receiver keeps. Without them it may keep any, also for
  ``max_hops``. Deduplication ends no cycle that keeps renaming its topic, or that has a link that ``forgets``.
- Two copies at one broker may pick differently. They are duplicates only if one combination of picks and one order of
  arrival deliver both. Only the check of ``durable`` picks a failed link.
- A Kafka name has no levels, and equals the topic that ``routing.syntax`` spells alike. Under ``nats`` and ``jms``, no
  topic has an empty level. ``strip`` applies only if text remains.
"""
