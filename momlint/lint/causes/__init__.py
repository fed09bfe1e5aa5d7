"""Finds the entry of a topology file that causes its findings, by trial. Start with `search`.

    links:
      - ["shop-*", hub-a]

With ``tolerate``, each shop has a finding for its link, and all have one for ``hub-a``. The search takes these steps:

1. `symptoms` picks a few of the findings, and ranks the entries by their distance from those paths and cuts.
2. `relaxations` lists small edits to the nearest entries, such as ``"hub-*"`` in place of ``hub-a``. The tier of each
   says whether something marks its line as odd. `editing` applies them to the parsed data.
3. `replays` tries each edit with `momlint.lint.trials`, in the failures of those findings. An edit that passes gets a
   check of the whole topology.
4. `explaining` gives each finding that the edit removes the same `momlint.findings.root_causes.RootCause`. It calls
   only an odd line the cause. `patches` writes the edit as text, if the layout allows that.

`suspects` groups and annotates the findings that no edit removes, and `extent` counts all that their failures cut off.
The search changes no finding's identity or location.

A line is *odd* if it is one slip from a name in use, as ``privte/#`` is. So is one without effect, such as a filter
that no required topic passes, and one unlike its siblings, such as the only link of a ring with another ``max_hops``.

Merge keys, aliases, comments and quotes do not change the cause. If a wrong value has an anchor, the block is there. If
edits to several lines work, the block accuses none. If none works, it shows the links across the cut, or the slowest
link of the path.
"""
