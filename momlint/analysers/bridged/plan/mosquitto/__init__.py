"""Plans the brokers and bridges of a Mosquitto design.

    brokers: [shop, hub-a, hub-b]
    links:
      - from: shop
        to: hub-a
        alternatives: {hub-a: [hub-b]}
        topics: [{filter: "pos/card/#", deny: true}, {filter: "pos/#", add: "shop/"}]

1. `bridges` finds that ``shop`` opens the bridge, because only that end can have a standby address.
2. `topic_lines` gives it the line ``topic pos/# out 0 "" shop/``. No such line can exclude a topic, so both hubs deny
   ``shop/pos/card/#`` to the bridge's user in their access lists.
3. `sessions` would raise the QoS to 1 if the link were ``durable``, or led to a ``durable`` one.
4. `grants` lets the bridge's login write ``shop/pos/#`` at both hubs, and read nothing.
5. `brokers` collects the bridges, the access list and the limits of each broker, for its files.

In a folder of an earlier run, `client_ids` lets each bridge continue the sessions that `recorded` describes. `backlogs`
finds the waiting messages that would still be stranded, and `old_sessions` plans the upgrade from release 0.11.

`settings` lists the parts that differ from Mosquitto's defaults.
"""
