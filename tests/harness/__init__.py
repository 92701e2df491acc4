"""What the Python tests and the benchmarks share: nodes, clusters, other processes, networks, waiting and checks.

Only `marks` imports pytest. All other modules need nothing but the standard library, so any Python can run the
benchmarks.
"""
