"""Runs a command, adopts the daemons that it leaves, and ends them with it.

usage: reaper.py COMMAND...
The CPU time of this process then includes all of theirs. It also stops when its standard input ends, as it does when
the runner is killed.
"""

import contextlib
import ctypes
import os
import signal
import subprocess
import sys
import threading
import time

PR_SET_CHILD_SUBREAPER = 36
# The seconds that an interrupted script gets to remove its namespaces and containers.
GRACE = 20
is_stopping = threading.Event()


def signal_descendants(number: int) -> None:
    """Sends a signal to every process below this one."""
    children: dict[int, list[int]] = {}
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError, IndexError), open(f"/proc/{name}/stat", "rb") as stat:
            children.setdefault(int(stat.read().rpartition(b")")[2].split()[1]), []).append(int(name))
    found = children.pop(os.getpid(), [])
    for pid in found:
        found += children.pop(pid, [])
        with contextlib.suppress(OSError):
            os.kill(pid, number)


def stop_with_runner() -> None:
    """Waits for the end of the standard input, and stops everything."""
    os.read(0, 1)
    is_stopping.set()
    signal_descendants(signal.SIGTERM)
    time.sleep(GRACE)
    while True:
        signal_descendants(signal.SIGKILL)
        time.sleep(1)


ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
command = subprocess.Popen(sys.argv[1:], stdin=subprocess.DEVNULL)
threading.Thread(target=stop_with_runner, daemon=True).start()
with contextlib.suppress(ChildProcessError):
    while True:
        pid, status = os.wait()
        if pid == command.pid and command.returncode is None:
            command.returncode = os.waitstatus_to_exitcode(status)
        if command.returncode is not None and not is_stopping.is_set():
            signal_descendants(signal.SIGKILL)
sys.exit(143 if is_stopping.is_set() else command.returncode if command.returncode >= 0 else 128 - command.returncode)
