"""Tries an edit: reads an input with other file contents, checks it, and compares the findings. Start with `running`.

The search for causes, the corrections of undelivered messages and ``fix`` all try their edits here.

    trials = Trials(unit, trial_options(options), Budget(trials=40))
    before = trials.run({}, Depth.WHOLE)
    after = trials.run({"conf/bridge.conf": edited}, Depth.WHOLE)
    if before is not None and after is not None and after.improves_on(before):
        explained = after.compared_with(before).removed

- `running` has `Trials`, which reads and checks one topology file or deployment. Each check has a limit on its steps.
  It gives an `Outcome`, or None if the budget is spent, the files cannot be read or the check reaches its limit.
- `narrowing` lets the trial of a bridged topology file repeat only the topics that its edit can affect.
- `outcome` has `Outcome`: the faults, the number of required routes, and whether all is decided and holds.
- `comparison` has `Comparison`, which pairs the findings of two checks, although an edit has moved or reworded them.
- `budget` has `Budget`, which counts the trials of a search and their steps.

Nothing here counts seconds, so the same files get the same trials on every machine.
"""
