"""Reads Amazon SNS, SQS and EventBridge from Terraform and CloudFormation, and checks each link between resources.

Start with `model`, which defines entities and links. `packaging` builds that model from the input, `link_checks` checks
one link, and `network` turns the results into routes and findings. `filters` analyses event patterns, `losses` finds
faults other than missing permissions, and `joining` merges deployments that refer to each other.
"""

from momlint.model.network.protocols import Family
from momlint.readers.products.product import ManagedService

FAMILY = Family(
    "aws",
    "mqtt",
    {},
    accepts_mqtt=False,
    link=f"{__name__}.network:link",
    content=f"{__name__}.paths:SELECTION",
    facts=f"{__name__}.facts:facts",
)
AWS = ManagedService("aws", FAMILY, f"{__name__}.network:build", f"{__name__}.packaging:PACKAGING")
