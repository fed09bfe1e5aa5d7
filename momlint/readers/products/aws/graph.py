"""Indexes the links of a deployment by source and target, and checks each link once."""

from __future__ import annotations

from collections import defaultdict

from momlint.readers.products.aws.dead_filters import Publishers
from momlint.readers.products.aws.link_checks import judge
from momlint.readers.products.aws.losses.assess import judge_losses
from momlint.readers.products.aws.model import AwsLink, AwsStack, Entity


class LinkGraph:
    """The links into and out of each entity, and the judgement of each link."""

    def __init__(self, stack: AwsStack) -> None:
        self.incoming: dict[Entity, list[AwsLink]] = defaultdict(list)
        self.outgoing: dict[Entity, list[AwsLink]] = defaultdict(list)
        for link in stack.links:
            self.incoming[link.target].append(link)
            self.outgoing[link.source].append(link)
        self.publishers = {source: Publishers(self.incoming.get(source, ())) for source in self.outgoing}
        losses = judge_losses(stack)
        self.judgements = {link: judge(link, stack.part(link), losses[link]) for link in stack.links}
