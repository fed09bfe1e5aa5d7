"""Lists the queues of a call of ``terraform-aws-modules/sqs/aws``, whose source is not in the repository."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import replace

from momlint.deployments.changes.effects.addresses import AddressStep
from momlint.deployments.changes.effects.records import FieldValue
from momlint.readers.formats.terraform.parsing import HclBlock

_RETENTION = "message_retention_seconds"
_SWITCHES = {"create": "true", "create_dlq": "false", "fifo_queue": "false", "use_name_prefix": "false"}
_MODELLED = (*_SWITCHES, "source", "name", "dlq_name", _RETENTION, f"dlq_{_RETENTION}")
_SOURCE = re.compile(r"terraform-aws-modules/(?:sqs/aws|terraform-aws-sqs(?:\.git)?)(?:\?|$)")


def is_sqs_module(call: HclBlock) -> bool:
    """Return whether a block calls the module, from the registry or from Git."""
    return _SOURCE.search(call.literal("source")) is not None


def queues_of(inputs: Mapping[str, FieldValue]) -> dict[AddressStep, dict[str, FieldValue]] | None:
    """Return the fields of each queue by its address in the module, or None if a switch is unknown."""
    switches = {name: inputs.get(name, FieldValue(default)) for name, default in _SWITCHES.items()}
    if any(switch.value is None for switch in switches.values()):
        return None
    enabled = {name for name, switch in switches.items() if switch.value == "true"}
    if "create" not in enabled:
        return {}
    name, retention = inputs.get("name", FieldValue("")), inputs.get(_RETENTION, FieldValue(""))
    queues = {"this": (name, retention)}
    if "create_dlq" in enabled:
        queues["dlq"] = inputs.get("dlq_name", _ending(name, "-dlq")), inputs.get(f"dlq_{_RETENTION}", retention)
    key, suffix = "name", ".fifo" if "fifo_queue" in enabled else ""
    if "use_name_prefix" in enabled:
        key, suffix = "name_prefix", "-"
    return {
        AddressStep(f"aws_sqs_queue.{label}", "0"): {
            **_other_inputs(inputs, label),
            "fifo_queue": switches["fifo_queue"],
            key: _ending(stated, suffix),
            _RETENTION: seconds,
        }
        for label, (stated, seconds) in queues.items()
    }


def _other_inputs(inputs: Mapping[str, FieldValue], label: str) -> dict[str, FieldValue]:
    """Return the remaining inputs for one queue. Most have the name of the argument that they set."""
    own = (name for name in inputs if name not in _MODELLED and name.startswith("dlq_") == (label == "dlq"))
    return {name.removeprefix("dlq_"): inputs[name] for name in own}


def _ending(name: FieldValue, suffix: str) -> FieldValue:
    """Return a name with a suffix in place of any ``.fifo``."""
    if name.value is None:
        return replace(name, expression=name.expression + suffix)
    return replace(name, value=name.value and name.value.removesuffix(".fifo") + suffix)
