"""Evaluates shell scripts without running them. The result is a list of calls and the files that a script writes.

Start with `state`, which defines the records, and then `interpreter`. The package uses these terms:

- A *status* is whether a command succeeded. It is None if momlint cannot decide that.
- A *guard* is one outcome of an undecidable condition. Each call records the guards under which it runs.
- A *doubt* marks text that a command has changed in an unknown way.
- A call is *unlikely* if it runs only when an assumption is wrong, such as the success of a program.
"""
