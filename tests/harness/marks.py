"""Shorthands for the marks of tests. tests/pyproject.toml describes all marks."""

import pytest

# Needs root for a network namespace, which it gets after its installers have run.
OWN_NETWORK = [pytest.mark.root, pytest.mark.usefixtures("own_network")]


def size(is_short: bool) -> pytest.MarkDecorator:
    """Returns the mark `short` or `long`."""
    return pytest.mark.short if is_short else pytest.mark.long
