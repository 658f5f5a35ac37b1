"""Lets Delta Kernel list files. ../kernel/src/bin/kernel-listing.rs is the other side."""

import json
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

from log_files import Log

PROGRAM = Path("kernel/target/release/kernel-listing")


class Term(NamedTuple):
    """Asks for a range of values, which are written like partition values. Without a range, it asks for NULL."""

    column: str
    between: tuple[str, str] | None = None


Alternatives = list[list[Term]]  # an OR of ANDs


class Kernel:
    """A process that opens the table again for each read. It ends with this process, when its input closes."""

    def __init__(self, log: Log) -> None:
        if not PROGRAM.exists():
            sys.exit(f"{PROGRAM} is missing: run ./setup.sh kernel")
        command = [str(PROGRAM), "structs" if log.has_structs else "texts", log.location, json.dumps(log.options)]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.clock_name = "elapsed" if log.is_remote else "processor"
        self.seconds = 0.0

    def files(self, alternatives: Alternatives) -> str:
        """Returns the files that a read may match, as JSON."""
        assert self.process.stdin and self.process.stdout
        request = [[term._asdict() for term in terms] for terms in alternatives]
        print(json.dumps(request), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        if not line:
            sys.exit(f"{PROGRAM} has failed")
        self.seconds += json.loads(line)[self.clock_name]
        return self.process.stdout.readline()

    def clock(self) -> float:
        """Returns the time of all listings so far. Sending their files here doesn't count."""
        return self.seconds
