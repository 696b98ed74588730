"""Starts, stops and waits for the processes of a test."""

import os
import signal
import subprocess
import time

TIME_LIMITS = "HEARTH_TIME_LIMITS" in os.environ
PATIENCE_S = 60
PAUSE_S = 0.05
STOP_WITHIN_S = 30


def time_limit(promised_s):
    """A promised reaction time. Only `make time-limits` enforces it, because other tests share the processors."""
    return promised_s if TIME_LIMITS else PATIENCE_S


def spawn(args, log, **settings):
    """Starts a process whose output is appended to the file `log`."""
    with log.open("ab") as output:
        return subprocess.Popen(args, stdin=subprocess.DEVNULL, stdout=output, stderr=output, **settings)


def stop(process, how=signal.SIGTERM):
    """Returns the exit status. A process that outlasts the signal is killed."""
    process.send_signal(how)
    try:
        return process.wait(STOP_WITHIN_S)
    except subprocess.TimeoutExpired:
        process.kill()
        return process.wait()


def until(condition, what="the condition holds", within_s=PATIENCE_S, why=lambda: "", ignoring=()):
    """Returns the first true value of `condition`. An exception of `ignoring` counts as false."""
    begun = time.monotonic()
    while True:
        try:
            if found := condition():
                return found
        except ignoring as error:
            found = error
        waited = time.monotonic() - begun
        assert waited < within_s, f"not within {within_s} s: {what} ({found!r}) {why()}"
        # Many conditions start a process, which competes with what is waited for.
        time.sleep(min(PAUSE_S + waited / 10, 0.4))
