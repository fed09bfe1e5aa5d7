"""Reports loops and duplicates, and searches for edits that remove them safely. Start with `stage`, then `findings`."""
