"""The example pipelines of the manual.

A folder whose programs users copy is not a package. Those programs import each other by their plain names.
"""
