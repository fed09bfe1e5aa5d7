"""Keep the identity of a finding stable when its message or code changes. `moved` keeps old import paths working.

Baselines, report fingerprints and ``ignore: about:`` entries store a finding's code and message as first released.
The tables in ``messages/*.toml`` map each reworded message to its released wording. They are loaded on first use.
"""

#: A rule that took over some findings of another rule -> that other rule.
_FORMER_CODES = {"MOM816": "MOM814"}


def released_message(code: str, message: str) -> str:
    """Return the released wording of a finding's message, or `message` itself if no table lists it."""
    from momlint.compat.tables import translate

    released = translate(code, message)
    return message if released is None else released


def released_code(code: str, message: str) -> str:
    """Return the code that a finding was released under: MOM814 for a MOM816 that a table lists, otherwise `code`."""
    if code not in _FORMER_CODES:
        return code
    from momlint.compat.tables import translate

    return code if translate(code, message) is None else _FORMER_CODES[code]
