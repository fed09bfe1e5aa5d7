"""The trials share a fixed number of slots."""

from tests.brokers.trials.capacity import SLOTS, take


def test_slots_are_free_again_when_their_holder_ends(tmp_path):
    with take(tmp_path, SLOTS):
        assert take(tmp_path, 1) is None
        assert take(tmp_path, 0) is not None
    with take(tmp_path, SLOTS):
        assert take(tmp_path, 1) is None


def test_a_refused_request_holds_no_slot(tmp_path):
    with take(tmp_path, SLOTS - 2):
        assert take(tmp_path, 3) is None
        with take(tmp_path, 2):
            assert take(tmp_path, 1) is None
