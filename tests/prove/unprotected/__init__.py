"""Tests of ``failures.unprotected``."""
