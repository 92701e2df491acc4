"""The benchmarks in Python. Run them from the root of the repository, as in `python3 -m benches.search`."""
