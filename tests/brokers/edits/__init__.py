"""Compare momlint's verdict with real brokers after one random edit of a working deployment.

A product is a module of this package with two functions:

* ``deployment(seed) -> Deployment`` returns the same edited deployment for the same seed.
* ``observe(deployments, patience=1.0) -> Iterator[Observation]`` runs real brokers and yields one observation for each
  deployment, in order. `patience` multiplies the time that it waits for a message.

Neither function uses momlint. `bench.accuracy.compare_edits` runs them and compares the results. Use
``--patience 3`` for a measurement, so that the wait includes the first retry of a Mosquitto bridge.

The folder ``working`` has the deployments to edit. Their edits leave images, certificates and requirements
unchanged, and Compose accepts every edited file. Brokers start in the order of the Compose file. A message counts as
arrived if any attempt arrives, so links that keep disconnecting each other may count as working.
"""
