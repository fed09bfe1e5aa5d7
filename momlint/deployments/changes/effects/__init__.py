"""Works out what applying the files does to the system that an earlier revision describes.

Readers describe each revision as `records.ManagedObjects`. `matching.compare` pairs the objects of the two revisions,
and looks up each edit in `table`. `designs` adds the changes of a design. `findings` words the resulting changes.

The resulting state omits renamed streams and brokers that may lose their data. It restores a refused edit only in a
custom resource.

In Terraform, momlint assumes that ``replace_triggered_by`` restores a dependant, and does not follow it otherwise. It
ignores the provider's version, although early releases of the Kafka provider also recreate a topic for a new
``replication_factor``.
"""
