"""The exit statuses of the command line, and assertions on how a command ended."""


DONE, USAGE, REFUSED, UNAVAILABLE, DAMAGED = 0, 2, 3, 4, 5


def done(finished):
    assert finished.returncode == DONE, finished.stderr
    return finished.stdout


def fails(finished, status):
    """Ends with the status and one line on standard error; gives the line."""
    assert finished.returncode == status, (finished.returncode, finished.stdout, finished.stderr)
    assert finished.stdout == ""
    said = finished.stderr.strip()
    assert said and "\n" not in said and len(said) < 500, said
    return said
