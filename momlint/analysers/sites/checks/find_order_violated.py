"""Reports MOM829: a failover breaks the required event order."""

from functools import partial

from momlint.analysers.sites.reporting import drafts

#: Yields a finding with a trace for each delivery setting that lets a failover reorder events.
find = partial(drafts, code="MOM829")
