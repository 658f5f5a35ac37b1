"""Serves the turns of the peers. race.go is the other side."""

import json
import sys
import time
from collections.abc import Callable
from typing import Any, NamedTuple

import duckdb


class Spelling(NamedTuple):
    """One way in which a peer can answer a read."""

    program: str
    name: str
    find: Callable[[], object]
    place: str = ""
    clock: Callable[[], float] = time.process_time  # in seconds
    convert: Callable[[Any], object] = lambda found: found  # makes an answer fit for JSON, and isn't timed


class Offer(NamedTuple):
    """A read, with its predicate for deltaskip and its spellings for the peers."""

    name: str
    sql: str
    spellings: list[Spelling]


def connect() -> duckdb.DuckDBPyConnection:
    db = duckdb.connect(config={"threads": 1, "autoinstall_known_extensions": False})
    db.execute("SET enable_progress_bar = false; SET TimeZone = 'UTC'")
    return db


def quoted(text: object) -> str:
    """Returns a string literal of SQL."""
    return "'" + str(text).replace("'", "''") + "'"


def measure(spelling: Spelling, turn_length: float, long_run: float) -> dict[str, object]:
    """Takes one turn. It must work like Measure in ours.go."""
    began = spelling.clock()
    found = spelling.find()
    first = spelling.clock() - began
    if first > long_run:
        return {"seconds": first, "found": spelling.convert(found)}
    runs = 0
    spent = 0.0
    began = spelling.clock()
    while spent < turn_length:
        spelling.find()
        runs += 1
        spent = spelling.clock() - began
    return {"seconds": spent / runs, "found": spelling.convert(found)}


def serve(offers: list[Offer]) -> None:
    """Prints the reads as a line of JSON. Then it answers each request on its input with a measurement."""
    numbered: list[Spelling] = []
    reads = []
    for offer in offers:
        spellings = [
            {"id": number, "program": spelling.program, "name": spelling.name, "place": spelling.place}
            for number, spelling in enumerate(offer.spellings, len(numbered))
        ]
        numbered += offer.spellings
        reads.append({"name": offer.name, "sql": offer.sql, "spellings": spellings})
    print(json.dumps(reads), flush=True)
    for line in sys.stdin:
        number, turn_length, long_run = line.split()
        print(json.dumps(measure(numbered[int(number)], float(turn_length), float(long_run))), flush=True)
