"""Imports the files of another server, disk or directory into a share."""
