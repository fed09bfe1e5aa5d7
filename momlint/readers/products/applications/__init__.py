"""Reads the applications that use brokers, from the settings of containers and from KEDA triggers.

Start with `reading.read_applications`. ``keys.toml`` lists the keys that identify a client.

A name is listed as unchecked in these cases:

- Its value is unknown, is a pattern, or ends with a separator. MQTT and NATS filters are checked.
- The client has a key such as ``TOPIC_PREFIX`` or ``base_topic`` for that kind of name.
- The client has several brokers, users or virtual hosts for the protocol.
- Clients with different users share a list of several such names, for example in one ConfigMap. Each may use only some.

A file's usual names are ``config.yaml``, ``config/default.json``, or ``config.docker.yaml`` with ``APP_ENV=docker``.
In a mounted folder, JSON needs a usual name, and so does any file if there are more than 20. An address in the source
does not count if the deployment sets another one for that protocol.

If a file with an address is invalid or larger than 1 MB, its client is listed as unread. momlint skips samples such as
``config.example.yaml``, and a client's files in Ansible variants.
"""
