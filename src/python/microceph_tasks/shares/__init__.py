"""Maintains the files of a share."""
