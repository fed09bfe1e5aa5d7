"""Finds the line that causes a finding, by trying small edits in memory. Start with `trials`, which checks one edit.

| Search | Input | Example of its advice |
|---|---|---|
| `causes` | A topology file | Link the shops to ``"hub-*"``, and not only to ``hub-a`` |
| `corrections` | Any input that does not deliver a message | Write ``sales/#`` in place of ``sale/#`` |
| `merge_conflicts` | A file with conflict markers | Finish the merge |

For `causes`, `symptoms` ranks the entries, `proposals` lists their edits, and `edits` applies those.
"""
