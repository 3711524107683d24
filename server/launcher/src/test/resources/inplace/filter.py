"""Executes a program under the seccomp filter that systemd makes for a setting of a unit.

usage: filter.py SETTING=VALUE [SystemCallErrorNumber=NAME] -- PROGRAM...
       SETTING is SystemCallFilter, RestrictAddressFamilies or MemoryDenyWriteExecute
"""
import ctypes
import errno
import os
import signal
import socket
import subprocess
import sys

KILL, FAIL, ALLOW = 0x80000000, 0x50000, 0x7FFF0000
EQUAL, MASKED_EQUAL = 4, 7
WRITE, EXECUTE = 2, 4


class Comparison(ctypes.Structure):
    _fields_ = [("argument", ctypes.c_uint), ("operator", ctypes.c_int), ("a", ctypes.c_uint64), ("b", ctypes.c_uint64)]


def calls(names):
    """Replaces the names of groups by their system calls."""
    groups = [name for name in names if name.startswith("@")]
    if not groups:
        return names
    lines = subprocess.check_output(["systemd-analyze", "syscall-filter", *groups], text=True).splitlines()
    members = [line.strip() for line in lines if line.startswith(" ") and "#" not in line]
    return [name for name in names if name not in groups] + calls(members)


def install(default, rules):
    library = ctypes.CDLL("libseccomp.so.2")
    library.seccomp_init.restype = ctypes.c_void_p
    context = ctypes.c_void_p(library.seccomp_init(ctypes.c_uint(default)))
    for action, name, *comparisons in rules:
        number = library.seccomp_syscall_resolve_name(name.encode())
        if number >= 0:
            array = (Comparison * len(comparisons))(*comparisons)
            assert library.seccomp_rule_add_array(context, ctypes.c_uint(action), number, len(array), array) == 0, name
    assert library.seccomp_load(context) == 0


end = sys.argv.index("--")
settings = dict(word.split("=", 1) for word in sys.argv[1:end])
for ignored_by_python in signal.SIGPIPE, signal.SIGXFSZ:
    signal.signal(ignored_by_python, signal.SIG_DFL)
if "MemoryDenyWriteExecute" in settings:
    install(ALLOW, [(FAIL | errno.EPERM, name, Comparison(2, MASKED_EQUAL, bits, bits))
                    for name, bits in (("mmap", WRITE | EXECUTE), ("mprotect", EXECUTE), ("pkey_mprotect", EXECUTE))])
if "RestrictAddressFamilies" in settings:
    allowed = [getattr(socket, name) for name in settings["RestrictAddressFamilies"].split()]
    install(ALLOW, [(FAIL | errno.EAFNOSUPPORT, "socket", Comparison(0, EQUAL, family, 0))
                    for family in range(64) if family not in allowed])
if "SystemCallFilter" in settings:
    denial = FAIL | getattr(errno, settings["SystemCallErrorNumber"]) if "SystemCallErrorNumber" in settings else KILL
    listed = settings["SystemCallFilter"]
    if listed.startswith("~"):
        install(ALLOW, [(denial, name) for name in calls(listed[1:].split())])
    else:
        install(denial, [(ALLOW, name) for name in calls(listed.split())])
os.execvp(sys.argv[end + 1], sys.argv[end + 1:])
