"""Plans the brokers and bridges of a Mosquitto design. Start with `plan`.

    brokers: [shop, hub-a, hub-b]
    links:
      - from: shop
        to: hub-a
        alternatives: {hub-a: [hub-b]}
        topics: [{filter: "pos/card/#", deny: true}, {filter: "pos/#", add: "shop/"}]

1. `bridges` finds that ``shop`` opens the bridge, because only that end can have a standby address.
2. It gives the bridge the line ``topic pos/# out 0 "" shop/``. No such line can exclude a topic, so both hubs deny
   ``shop/pos/card/#`` to the bridge's user in their access lists.
3. It lets the bridge's login write ``shop/pos/#`` at both hubs, and read nothing.
4. `sessions` would raise the QoS to 1 if the link were ``durable``, or led to a ``durable`` one.
5. `plan` collects the bridges, the access list and the limits of each broker, for its files.

In a folder of an earlier run, each bridge continues its sessions, and `sessions` finds the waiting messages that would
still be stranded.
"""
