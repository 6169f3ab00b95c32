"""Does the parts of a backup that touch data, so that none passes through microcephd.

MICROCEPH_BACKUP_TASK names the task, and MICROCEPH_BACKUP_REQUEST holds its request as JSON.
Results are lines of JSON in the form of restic's own messages.
"""

import json
import os
import sys
from typing import NoReturn

# A package has all modules in one directory, but the source tree does not.
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "storage", "snapshots"))

import backup_bucket
import backup_bucket_parts
import backup_bucket_rules
import backup_contents
import backup_file_sizes
import backup_files
import backup_image
import backup_image_parts
import backup_streams

TASKS = {
    "digest": backup_streams.digest,
    "measure-stream": backup_contents.measure_stream,
    "save-files": backup_files.save,
    "fill-files": backup_files.fill,
    "place-files": backup_files.place,
    "list-sizes": backup_file_sizes.list_sizes,
    "export-image": backup_image.export_image,
    "save-image": backup_image_parts.save_image,
    "import-image": backup_image.import_image,
    "restore-rules": backup_bucket_rules.restore_rules,
    "export-bucket": backup_bucket.export_bucket,
    "import-bucket": backup_bucket.import_bucket,
    "save-bucket": backup_bucket_parts.save_bucket,
    "restore-bucket": backup_bucket_parts.restore_bucket,
}


def main() -> NoReturn:
    """Ends the process, which would otherwise continue as `ceph`."""
    code = 1
    try:
        # A Python program that a task starts must not run the helper again.
        del os.environ["MICROCEPH_PYTHON_MODULE"]
        TASKS[os.environ["MICROCEPH_BACKUP_TASK"]](json.loads(os.environ["MICROCEPH_BACKUP_REQUEST"]))
        sys.stdout.flush()
        code = 0
    except backup_streams.ProgramFailed as failure:
        # The program has printed its reason, and restic's exit codes have a meaning.
        code = failure.code if failure.code > 0 else 1
    except Exception as error:
        print(f"helper: {str(error) or type(error).__name__}", file=sys.stderr, flush=True)
    finally:
        os._exit(code)
