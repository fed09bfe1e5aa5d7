"""The seeds of the generated deployments."""

from __future__ import annotations

from functools import cache

from tests.prove.bridged.requirements.expected import Expected, expected_of
from tests.prove.bridged.requirements.generator import deployment_of
from tests.prove.bridged.requirements.model import Deployment
from tests.support.budget import seeds

SEEDS = seeds(150)


@cache
def generated(seed: int) -> tuple[Deployment, Expected]:
    deployment = deployment_of(seed)
    return deployment, expected_of(deployment)
