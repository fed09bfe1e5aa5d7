"""States the facts about products, stores, clients and links that the message network and the topology share.

Start with `forwarding`, which says how each product forwards messages.
"""
