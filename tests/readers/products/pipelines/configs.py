"""Builds Redpanda Connect pipelines."""

import yaml


def pipeline(source, target, *processors, **more):
    return yaml.safe_dump({"input": source, "pipeline": {"processors": [*processors]}, "output": target, **more})
