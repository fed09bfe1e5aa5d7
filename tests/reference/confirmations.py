"""Says how much of a proof the second engine confirmed, so that a series can count it."""


def confirmation_of(report):
    """Return a label for the share of the queries that two engines answered."""
    proof = report.proof
    if not proof.decided_twice:
        return "one engine"
    is_whole = proof.decided_twice == proof.questions and not proof.unconfirmed
    return "confirmed" if is_whole else "partly confirmed"
