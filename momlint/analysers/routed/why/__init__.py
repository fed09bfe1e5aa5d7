"""Find the config lines that a delivery depends on, for `momlint why` and ``check --coverage``."""
