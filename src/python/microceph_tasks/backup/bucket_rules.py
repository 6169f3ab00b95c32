"""Reads and restores a bucket's policy, CORS rules and lifecycle rules, each as the document that S3 returns."""

import base64
import hashlib
import re

from ..runner import Request
from .s3 import Bucket
from .streams import report

# The policy is restored last, because it can deny its owner the other requests.
KINDS = ("cors", "lifecycle", "policy")


def read_rules(bucket: Bucket) -> dict[str, str]:
    answers = {kind: bucket.send("GET", query={kind: ""}, tolerated=(404,)) for kind in KINDS}
    return {kind: answer.body.decode() for kind, answer in answers.items() if answer.status == 200}


def deletes_objects(rule: str) -> bool:
    return "<Status>Enabled<" in rule and re.search(r"<Expiration>\s*<(Days|Date)>", rule) is not None


def without_expiry(lifecycle: str) -> str:
    """Disables the rules that delete current objects."""

    def disabled(rule: re.Match[str]) -> str:
        return rule[0].replace("<Status>Enabled<", "<Status>Disabled<") if deletes_objects(rule[0]) else rule[0]

    return re.sub(r"<Rule>.*?</Rule>", disabled, lifecycle, flags=re.DOTALL)


def restore_rules(request: Request) -> None:
    """Rules that the bucket already has are kept. Reports what the user has to know, and continues after a refusal."""
    bucket = Bucket(request)
    for kind in KINDS:
        saved = request["rules"].get(kind)
        wanted = without_expiry(saved) if saved and kind == "lifecycle" else saved
        present = bucket.send("GET", query={kind: ""}, tolerated=(403, 404))
        current = present.body.decode() if present.status == 200 else None
        if kind == "lifecycle" and current and without_expiry(current) != current:
            report("note", text="the bucket has lifecycle rules of its own, which will delete restored objects")
        if wanted is None:
            continue
        if present.status == 404:
            body = wanted.encode()
            headers = {"content-md5": base64.b64encode(hashlib.md5(body, usedforsecurity=False).digest()).decode()}
            answer = bucket.send("PUT", query={kind: ""}, headers=headers, body=body, tolerated=(204, 400, 403))
            if answer.status >= 400:
                report("note", text=f"the gateway refused the bucket's {kind} configuration (HTTP {answer.status})")
                continue
        elif current != wanted:
            report("note", text=f"the bucket keeps its present {kind} configuration instead of the backup's")
            continue
        if wanted != saved:
            report(
                "note",
                text="the lifecycle rules that delete objects were restored as disabled, so that they cannot delete "
                "the restored data. Enable them with your S3 client when you no longer need the old objects",
            )
