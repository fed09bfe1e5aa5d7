"""Tests that drafted requirements notice an edit in random deployments."""
