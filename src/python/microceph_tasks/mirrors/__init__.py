"""Reads and guards mirrored images and directories."""
