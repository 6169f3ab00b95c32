"""Starts smbd so that it cannot pass the file descriptors of libcephfs to the kernel (see samba.ts).

Samba's modules for CephFS do not implement server-side copies. Samba's default module then calls copy_file_range(2)
with the numbers that libcephfs gave to the files, and the kernel copies between whichever of smbd's own files have
these numbers. If the call fails with ENOSYS, Samba copies by reading and writing through the module instead.
"""

import ctypes
import errno
import json
import os
import signal
import struct
import sys
from typing import NoReturn

from failed_sign_ins import start_logger

COPY_FILE_RANGE = {"x86_64": 326, "aarch64": 285, "riscv64": 285, "ppc64le": 379, "s390x": 375}

# From linux/prctl.h, linux/seccomp.h and linux/bpf_common.h.
PR_SET_SECCOMP = 22
PR_SET_NO_NEW_PRIVS = 38
SECCOMP_MODE_FILTER = 2
SECCOMP_RET_ERRNO = 0x0005_0000
SECCOMP_RET_ALLOW = 0x7FFF_0000
BPF_LOAD_WORD = 0x20
BPF_JUMP_IF_EQUAL = 0x15
BPF_RETURN = 0x06


def prctl(option: int, first: int, second: int = 0) -> None:
    arguments = [ctypes.c_ulong(value) for value in (first, second, 0, 0)]
    if ctypes.CDLL(None, use_errno=True).prctl(option, *arguments) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def disable_system_call(number: int) -> None:
    """Makes a system call fail with ENOSYS in this process and in all its descendants (seccomp(2))."""
    instructions = [
        (BPF_LOAD_WORD, 0, 0, 0),
        (BPF_JUMP_IF_EQUAL, 0, 1, number),
        (BPF_RETURN, 0, 0, SECCOMP_RET_ERRNO | errno.ENOSYS),
        (BPF_RETURN, 0, 0, SECCOMP_RET_ALLOW),
    ]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *one) for one in instructions))
    program = ctypes.create_string_buffer(struct.pack("HP", len(instructions), ctypes.addressof(code)))
    prctl(PR_SET_NO_NEW_PRIVS, 1)
    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, ctypes.addressof(program))


def can_copy_file_range() -> bool:
    try:
        os.copy_file_range(-1, -1, 0)
    except OSError as error:
        return error.errno != errno.ENOSYS
    return True


def fail(reason: str) -> NoReturn:
    print(f"smbd was not started: {reason}", file=sys.stderr, flush=True)
    os._exit(1)


def main() -> NoReturn:
    """Replaces this process with the command in the request MICROCEPH_SMBD."""
    request = json.loads(os.environ["MICROCEPH_SMBD"])
    command = request["command"]
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("MICROCEPH_", "PYTHON"))}
    try:
        if can_copy_file_range():
            disable_system_call(COPY_FILE_RANGE[os.uname().machine])
    except (KeyError, OSError) as error:
        fail(f"the kernel did not accept a seccomp filter, without which copies within a share lose data ({error})")
    if can_copy_file_range():
        fail("the seccomp filter has no effect, so copies within a share would lose data")
    # Python ignores these signals, and a program inherits that.
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    try:
        start_logger(request["signInPipe"], request["signInLog"])
        os.execvpe(command[0], command, environment)
    except OSError as error:
        fail(str(error))
