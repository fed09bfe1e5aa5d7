"""Reads Amazon MQ brokers from Terraform and CloudFormation.

This module registers ActiveMQ Classic with the packaging formats. Start with `amazon_mq`, which both readers call.
"""

from __future__ import annotations

from momlint.readers.formats.packaging import (
    Adapter,
    Ansible,
    Aws,
    HostInstallation,
    ImageLayout,
    Images,
    Kubernetes,
    Packaging,
    Scripts,
    Terraform,
    Unread,
)
from momlint.readers.products.activemq.packaging.signatures import SIGNATURES

_TERRAFORM_TYPES = ("aws_mq_broker", "aws_mq_configuration")
_CLOUDFORMATION_TYPES = tuple(
    f"AWS::AmazonMQ::{name}" for name in ("Broker", "Configuration", "ConfigurationAssociation")
)

PACKAGING = Packaging(
    rank=4,
    images=Images(
        layouts={"activemq": ImageLayout("apache/activemq-classic", "/opt/apache-activemq/conf/activemq.xml")},
        separate="activemq",
        # The start script takes its config folder from these variables.
        config_folders={"activemq": r"/\$\{ACTIVEMQ_(?:(?:HOME|BASE)\}/conf|CONF\})(?:/[\w.-]+)?"},
    ),
    scripts=Scripts(
        starts="java .*activemq.* start",
        launchers="activemq",
    ),
    kubernetes=Kubernetes(
        settings=r"activemq\.xml|<networkconnector",
        charts="activemq",
        links={"active-?mq": "network.?connector|camel|bridge|composite|virtual.?(?:topic|dest)"},
    ),
    terraform=Terraform(
        adapters=(
            Adapter(
                _TERRAFORM_TYPES, f"{__name__}.amazon_mq:read_terraform", f"{__name__}.amazon_mq:computed_in_terraform"
            ),
        ),
        allow_lists=(__name__,),
    ),
    aws=Aws(
        adapters=(
            Adapter(
                _CLOUDFORMATION_TYPES,
                f"{__name__}.amazon_mq:read_cloudformation",
                f"{__name__}.amazon_mq:computed_in_cloudformation",
            ),
        ),
        allow_lists=(__name__,),
    ),
    ansible=Ansible(
        words="activemq",
        installations={
            "activemq": HostInstallation("apache/activemq-classic", "/etc/activemq", "activemq console xbean:{}")
        },
    ),
    unread=Unread(
        SIGNATURES, configs=r"activemq\.xml", keywords=(b"activemq",), terraform_types="aws_mq_configuration"
    ),
)
