"""States the facts about products, stores, clients and links that the message network and the topology share.

Start with `forwarding`, which says how each product forwards messages. A check reads these tables:

- A product's links: `forwarding.FORWARDING`, through ``topology.forwarding`` or ``forwarding_of(product)``.
- One ``kind`` of link: `forwarding.LINK_KINDS`, through ``kind_of(link.kind, topology.product)``.
- Clusters and stores: `designed_stores.CLUSTERING`, through ``topology.clustering`` or ``clustering_of(product)``.
- The limits of a backlog: `backlogs.QUEUE_RULES`, by the product's name.
- The parts of a connection that a fix can remove: `links.REMOVABLE_PARTS`, by ``LinkTraits.product``.
- The protocol of a client: `clients.CLIENT_PROTOCOLS`, through ``hop.protocol_facts``.
- A topic syntax: `syntaxes.SYNTAXES`, through ``topology.syntax_facts``.

To add a fact, add a field to the record, and name it for the behaviour that the check depends on. Choose the default
that suits a topology without a product, because a product without a row gets it too. Then set the field in the row of
each product that differs.
"""
