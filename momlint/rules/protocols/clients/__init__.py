"""Checks safety properties of any number of publish/subscribe clients of one broker (the `pubsub` section).

Start with `model`, and then `queries`, which combines the `forward` and `backward` searches. `replay` validates each
counterexample, and `certificate` checks each proof.

momlint searches backwards from the states that violate a property. It works on *cubes*, which describe the broker and a
few clients and allow any number of others. The search ends because the states form a well-quasi-order. A forward search
then finds the shortest counterexample.
"""
