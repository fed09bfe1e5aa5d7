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

`suspects` groups and annotates the findings that no edit removes. The search changes no finding's identity or location.
"""
