"""Reads and restores a bucket's rules and settings, each as the document that S3 returns."""

import base64
import hashlib
import re

from ..runner import Request
from .s3 import Bucket
from .streams import report

# The policy is restored last, because it can deny its owner the other requests.
KINDS = ("cors", "lifecycle", "policy")
BLOCK = "publicAccessBlock"
# Each setting, with the text that its document contains unless the setting has its default.
SETTINGS = {BLOCK: ">true<", "tagging": "<Tag>", "versioning": ">Suspended<"}


def read_rules(bucket: Bucket) -> dict[str, dict[str, str]]:
    answers = {kind: bucket.send("GET", query={kind: ""}, tolerated=(404,)) for kind in (*KINDS, *SETTINGS)}
    found = {kind: answer.body.decode() for kind, answer in answers.items() if answer.status == 200}
    return dict(
        rules={kind: found[kind] for kind in KINDS if kind in found},
        settings={kind: found[kind] for kind, mark in SETTINGS.items() if mark in found.get(kind, "")},
    )


def put_document(bucket: Bucket, kind: str, document: str) -> bool:
    """Reports a refusal, and then returns False."""
    body = document.encode()
    headers = {"content-md5": base64.b64encode(hashlib.md5(body, usedforsecurity=False).digest()).decode()}
    status = bucket.send("PUT", query={kind: ""}, headers=headers, body=body, tolerated=(204, 400, 403)).status
    if status >= 400:
        report("note", text=f"the gateway refused the bucket's {kind} configuration (HTTP {status})")
    return status < 400


def deletes_objects(rule: str) -> bool:
    return "<Status>Enabled<" in rule and re.search(r"<Expiration>\s*<(Days|Date)>", rule) is not None


def without_expiry(lifecycle: str) -> str:
    """Disables the rules that delete current objects."""

    def disabled(rule: re.Match[str]) -> str:
        return rule[0].replace("<Status>Enabled<", "<Status>Disabled<") if deletes_objects(rule[0]) else rule[0]

    return re.sub(r"<Rule>.*?</Rule>", disabled, lifecycle, flags=re.DOTALL)


def restore_rules(request: Request) -> None:
    """Rules that the bucket already has are kept. Reports what the user has to know, and continues after a refusal."""
    bucket, settings = Bucket(request), request["settings"]
    for kind, document in settings.items():
        # The block has to restrict the policy from the start, but one of its flags would refuse the policy.
        is_set = put_document(bucket, kind, document.replace("<BlockPublicPolicy>true", "<BlockPublicPolicy>false"))
        if kind == BLOCK and not is_set and request["rules"].pop("policy", None):
            report("note", text="the policy was not restored, because it could have made the bucket public")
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
            if not put_document(bucket, kind, wanted):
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
    if BLOCK in settings:
        put_document(bucket, BLOCK, settings[BLOCK])
