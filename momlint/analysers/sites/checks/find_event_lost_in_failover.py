"""Reports MOM827: a failover loses an event that was acknowledged too early or is not retransmitted."""

from functools import partial

from momlint.analysers.sites.reporting import drafts

#: Yields a finding with a trace for each delivery setting that lets a failover lose events.
find = partial(drafts, code="MOM827")
