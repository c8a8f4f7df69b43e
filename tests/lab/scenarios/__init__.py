"""Loads, faults and checks that several suites share."""
