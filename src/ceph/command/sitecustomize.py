"""Loaded by Python at the start of our long-lived `ceph`, and by nothing else (ceph-process.ts sets the path).

`ceph` parses the descriptions of all nine hundred commands when it connects, and for each command copies all of them
twice to compare: 40 ms of processor time for a question that Ceph answers in one. Here it parses and compares those
alone that begin with the words of the command. What matches none is left to it as before, with all its help.

One that is started before it is needed (MICROCEPH_CEPH_AHEAD) imports what `ceph` will use, and goes on when it reads a
line. With MICROCEPH_PYTHON_MODULE, the process starts smbd instead of `ceph` (see smbd-command.ts).
"""

import functools
import itertools
import json
import os
from collections.abc import Mapping


class _Descriptions(Mapping):
    """All descriptions to whoever reads it as a mapping; `beginning` parses no more than it returns."""

    def __init__(self, text, parse):
        self._parse = functools.lru_cache(maxsize=None)(parse)
        self._text = text
        self._by_words = {}
        for name, one in json.loads(text).items():
            words = tuple(itertools.takewhile(lambda part: isinstance(part, str), one["sig"]))
            self._by_words.setdefault(words, {})[name] = one

    def beginning(self, args):
        few = {}
        for length in range(1, len(args) + 1):
            few.update(self._by_words.get(tuple(args[:length]), {}))
        return self._parse(json.dumps(few))

    def __getitem__(self, name):
        return self._parse(self._text)[name]

    def __iter__(self):
        return iter(self._parse(self._text))

    def __len__(self):
        return len(self._parse(self._text))


def _look_among_few(argparse):
    parse, validate = argparse.parse_json_funcsigs, argparse.validate_command

    def parse_json_funcsigs(text, *others, **options):
        try:
            return _Descriptions(text, lambda some: parse(some, *others, **options))
        except Exception:  # Another release describes commands in another way: slower, and right.
            return parse(text, *others, **options)

    def validate_command(descriptions, args, *others, **options):
        if len(args) == 3 and args[0] == "microceph-evict":
            # This is `tell mds.NAME client evict FILTER`, because `ceph` does not read `tell` from its input.
            return {"target": ("mds", args[1]), "prefix": "client evict", "filters": [args[2]]}
        few = descriptions.beginning(args) if isinstance(descriptions, _Descriptions) else None
        return validate(few or descriptions, args, *others, **options)

    argparse.parse_json_funcsigs, argparse.validate_command = parse_json_funcsigs, validate_command


def _wait_until_needed():
    for module in "rados ceph_daemon argparse grp platform pwd shlex shutil string subprocess uuid".split():
        try:
            __import__(module)
        except ImportError:  # `ceph` itself will say so, if it needs it.
            pass
    while (byte := os.read(0, 1)) != b"\n":
        if byte == b"":  # Nobody is left to need it.
            os._exit(0)


try:
    import ceph_argparse

    _look_among_few(ceph_argparse)
except (ImportError, AttributeError):  # As it is, then.
    pass

if os.environ.pop("MICROCEPH_CEPH_AHEAD", None) is not None:
    _wait_until_needed()

if "MICROCEPH_PYTHON_MODULE" in os.environ:
    try:
        from microceph_tasks.runner import run

        run("host.smbd_launcher:launch", os.environ["MICROCEPH_SMBD"])
    except Exception as error:
        os.write(2, f"{error!r}\n".encode())
    finally:
        os._exit(1)
