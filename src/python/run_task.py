"""The entry point of all tasks. `python3 -m` would also load modules from the current directory, such as a share."""

import sys

from microceph_tasks.runner import main

main(sys.argv[1])
