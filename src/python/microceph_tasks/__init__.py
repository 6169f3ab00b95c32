"""The tasks that microcephd runs in Python (see README.md in the parent directory)."""
