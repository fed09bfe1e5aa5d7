"""Analyses bridged topologies, in which a broker forwards a message over every link whose filter matches.

Start with `stages.pipeline`, which lists the stages, and `model.form`, whose `BridgedNetwork` they all read. From the
lowest layer up:

- `matching` compares topics with filters, and `model` describes the topology.
- `search` follows messages, and `choices` handles the decisions that brokers make at run time.
- `lowering` lists the requirements.
- `solver` cross-checks the search, and `propagation` runs it for a whole topology.
- `loops`, `deliveries`, `fault_tolerance`, `storage` and `specifications` produce the findings. `failure_search`
selects the failures to check.
- `stages`, `checks` and `policies` run those searches, and return their conclusions. `proof` adds them up.
- `answers` tells the commands what happens to a route or a message.
- `suggestions` proposes requirements, and `certificate` proves results.

``docs/contributing/glossary.md`` defines the terms that these packages share.
"""
