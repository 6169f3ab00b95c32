"""Browses and restores snapshots."""
