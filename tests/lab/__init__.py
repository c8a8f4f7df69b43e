"""Starts machines, silos, databases and applications for the suites and the benchmarks. README.md is its map."""
