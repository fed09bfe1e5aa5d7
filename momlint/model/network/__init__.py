"""The message network: the model that the product readers build and the checks read.

It knows protocols, but no product. Start with `model` (routes, filters and nodes) and `broker`. `linking` joins brokers
into a `network`, and `lowering` converts that network to the topology language.
"""
