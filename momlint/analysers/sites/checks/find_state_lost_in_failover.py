"""Reports MOM826: a standby lacks replicated state, so it reuses a sequence number or forgets a subscriber."""

from functools import partial

from momlint.analysers.sites.reporting import drafts

#: Yields a finding with a replayed trace for each kind of state that must be replicated but is not.
find = partial(drafts, code="MOM826")
