"""Comparisons with the reference implementations of schema formats."""
