"""The tests in Python. tests/pytest runs them, and docs/internals/testing.md says how to write one."""
