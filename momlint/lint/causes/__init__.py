"""Finds the entry of a topology file that causes its findings, by trial. Start with `search`.

    links:
      - ["shop-*", hub-a]

With ``tolerate``, each shop has a finding for its link, and all have one for ``hub-a``. The search takes these steps:

1. `symptoms` picks a few of the findings, and ranks the entries by their distance from those paths and cuts.
2. `relaxations` lists small text edits to the nearest entries, such as ``"hub-*"`` in place of ``hub-a``.
3. `replays` reads the files with each edit, and replays the failures of those findings. An edit that passes gets a
   check of the whole topology.
4. `explaining` gives each finding that the edit removes the same `momlint.findings.root_causes.RootCause`.

`suspects` groups and annotates the findings that no edit removes. The search changes no finding's identity or location.
"""
