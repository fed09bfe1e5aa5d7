"""Finds the entry of a topology file that causes its findings, by trial. Start with `search`.

    links:
      - ["shop-*", hub-a]

With ``tolerate``, each shop has a finding for its link, and all have one for ``hub-a``. The search tries ``"hub-*"`` in
place of ``hub-a``. That edit removes all those findings, so `wording` gives them one root cause at this line. The
search changes no finding's identity or location.

Only an *odd* line is called the cause. A line is odd if it is one slip from a name in use, as ``privte/#`` is. So is
one without effect, such as a filter that no required topic passes, and one unlike its siblings, such as the only link
of a ring with another ``max_hops``.

Merge keys, aliases, comments and quotes do not change the cause. If a wrong value has an anchor, the cause is there. If
edits to several lines work, the report accuses none. If none works, it shows the links across the cut, or the slowest
link of the path.
"""
