"""Nodes with little memory."""
