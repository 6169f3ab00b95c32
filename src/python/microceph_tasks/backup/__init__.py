"""The parts of a backup and a restore that touch data, so that none passes through microcephd."""
