"""Reads an earlier revision from Git, and finds the files and lines that a change edits.

`git` lists the edited files and copies the revision. `hunks` compares the two versions of each file.
"""
