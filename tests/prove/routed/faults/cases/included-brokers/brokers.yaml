# Included by topology.yaml.
momlint: 1
brokers: {a: , b: }
