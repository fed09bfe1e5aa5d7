"""Reports MOM828: a subscriber receives an event twice after a failover."""

from functools import partial

from momlint.analysers.sites.reporting import drafts

#: Yields a finding with a trace for each delivery setting that lets a failover duplicate events.
find = partial(drafts, code="MOM828")
