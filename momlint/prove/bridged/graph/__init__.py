"""The graph engine: partitions topics into classes, and follows each class through the links.

Start with `topic_classes`, then read `copies`.

The graph engine tracks each copy's broker, topic, hop count, visited brokers and incoming connection. States that
differ only in their connection share their successors, so a hub costs linear time.

If a loop that remaps topics gives too many classes, `topic_classes` stops each copy after a repeatable round, and
`renaming_loops` decides the requirements by saturation. Saturation multiplies matrices over all states, so it is a last
resort. Neither method applies to forwarding on demand, because both compare topics only by the filters that they match.
That does not tell where a topic goes next.

- `forwarding` selects the links that a class may cross, and `duplicates` decides which second copies are faults.
- `arrivals` follows a class from many publishers at once, and `coverage` does that for all declared publications.
- `arrival_orders` searches the orders in which copies reach a broker that deduplicates.
"""
