"""Connections to Ceph, and single operations for which Ceph has no command."""
