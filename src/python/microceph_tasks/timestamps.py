"""Reads the RFC 3339 timestamps that restic and rclone print."""

import re
from datetime import datetime

PARTS = re.compile(r"(.{19})(\.\d+)?(.+)")


def seconds_of(text: str) -> float:
    # Python before 3.11 reads neither nanoseconds nor "Z".
    [(whole, fraction, zone)] = PARTS.findall(text)
    return datetime.fromisoformat(whole + zone.replace("Z", "+00:00")).timestamp() + float(fraction or 0)
