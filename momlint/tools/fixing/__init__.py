"""Finds the smallest edits that fix a deployment or topology, verifies them, and applies them as text patches.

Start with `fixer`, which runs the steps of ``momlint fix``. `bridged` and `routed` search for the edits, `trials`
accepts or rejects them, and `writers` edits the files. Before them, `values` corrects hosts, ports and the names of
settings in Compose and Kubernetes deployments. `renaming` serves the editors.

For routing tables, `fix` first declares missing scenarios. z3 then finds the fewest rows to change for each
destination, preferring the next hops that `plan` would choose. Without a solver, `fix` would have to try every set of
scenarios for each row.

For bridges, `fix` generates candidate edits instead, because a solver cannot model which files a broker accepts. It
does not apply each finding's advice directly, because two edits together may disconnect a broker. It tries pairs if no
single edit helps. The limit is 400 candidates, and 400 more to shorten the fix. It does not look for an equally long
fix that removes fewer links.

Edits patch the text, which preserves its layout. A fix may add a note, because correct topologies have notes too.
momlint can verify a fix only against declared requirements, so `--safe` excludes fixes that involve a choice.
"""
