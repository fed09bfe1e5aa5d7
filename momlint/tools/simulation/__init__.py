"""Simulates delivery designs and recovery protocols as discrete events, to measure timing and cost.

A simulation proves nothing. There are two simulators, which both read `scripts`:

- Event delivery in a tree of sites. Start with `delivery`. `sites` defines its input and its messages, and `network`
  and `brokers` implement the protocol.
- Packet forwarding after a failure in a routed topology. Start with `recovery`, which implements the protocols on top
  of `routers`.

`reports`, `recovery_reports` and `plots` format the results.

The simulator has its own implementation of the protocols, so tests can compare it with `check`. They replay
counterexamples from 1,000 random topologies and inject random failures. No verdict depends on a simulation.

- Times are exact, because rounding would reorder events.
- A site requests one sequence number at a time for each publisher, because a new sequencer could not order concurrent
  requests.
- Failover within a site is atomic.
- A broker announces only failures of its own links. The published protocol repeats those of others, so a repaired link
  can stay marked as failed.
- Adaptive timeouts allow for loss as well as jitter, because a lost heartbeat would otherwise look like a dead link.
- For a fair comparison, OSPF acknowledges updates and breaks ties as PCRT does.

Sites are 1 ms apart by default, and each hop adds a random delay whose mean is the link's latency. A client is 0.5 ms
from its broker. A broker takes 1 ms per message, 0.1 ms per outgoing copy and 0.5 ms to replicate.

A broker sends keep-alives until it acknowledges an event. If it is silent for ``suspect_after_ms``, the sender alerts
its standby, which takes over. The silent broker becomes a standby if it answers a probe within ``dead_after_ms``, and
is otherwise declared dead. Slow connections within a site and partial failovers are not simulated.
"""
