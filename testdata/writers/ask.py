#!/usr/bin/env python3
"""Ask deltaskip seeded predicates about Delta tables and compare its answers with the tables' rows.

    pip install pyarrow pyroaring        (pyroaring only for tables with deletion vectors)
    ask.py --deltaskip OLD --deltaskip NEW --count 300 --findings found.jsonl tables/WRITER/TABLE ...

A table is a folder with a _delta_log. The folder above it names the writer in the figures. Predicates are generated
from the values of the table. Each is evaluated row by row here, by Spark's rules: three-valued logic, NaN equal to
itself and greater than any other number, -0.0 equal to 0.0, strings compared as UTF-8 bytes. A file that holds a
matching row and is missing from deltaskip's answer is a finding.
"""
import argparse
import base64
import collections
import decimal
import json
import math
import os
import random
import re
import struct
import subprocess
import sys
import urllib.parse

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq

decimal.getcontext().prec = 80
ATOMIC = re.compile(r"decimal\((\d+),\s*(-?\d+)\)")


# --- The log -------------------------------------------------------------------------------------------------------

class Table:
    """The newest snapshot of a table, replayed without deltaskip."""

    def __init__(self, path):
        self.path = path
        self.adds = {}  # (path, deletion vector) -> add action
        self.metadata = None
        self.unreadable = set()  # partition columns with values that are none of their type
        for action in actions(os.path.join(path, "_delta_log")):
            if action.get("metaData"):
                self.metadata = action["metaData"]
            for kind in ("remove", "add"):
                file = action.get(kind)
                if not file:
                    continue
                key = (file["path"], json.dumps(vector_id(file)))
                self.adds.pop(key, None)
                if kind == "add":
                    self.adds[key] = file
        self.partitions = self.metadata.get("partitionColumns") or []
        self.fields = json.loads(self.metadata["schemaString"])["fields"]
        mapped = dict(self.metadata.get("configuration") or []).get("delta.columnMapping.mode", "none") != "none"
        self.physical = lambda f: f["metadata"]["delta.columnMapping.physicalName"] if mapped else f["name"]

    def locate(self, path):
        """The file of a path in the log. Old releases of delta-rs escape the names of folders twice, and
        DuckDB begins the paths of files in the table with a slash."""
        plain = urllib.parse.unquote(path)
        names = [os.path.join(self.path, re.sub("^file:/*", "/", p)) for p in (plain, path, path.replace("%", "%25"))] + [self.path + "/" + plain]
        return next((name for name in names if os.path.exists(name)), names[0])

    def rows(self, add):
        """Reads the live rows of a file: one dict a row, from column path to value."""
        data = pq.read_table(pa.OSFile(self.locate(add["path"])), coerce_int96_timestamp_unit="us")
        columns = {}
        for field in self.fields:
            if field["name"] in self.partitions:
                text = dict(add["partitionValues"]).get(self.physical(field))
                try:
                    value = partition_value(field["type"], text)
                except (ValueError, ArithmeticError):
                    value = None
                    self.unreadable.add(field["name"])
                columns[(field["name"],)] = [value] * data.num_rows
                continue
            name = self.physical(field)
            array = data.column(name).combine_chunks() if name in data.column_names else None
            if isinstance(array, pa.ChunkedArray):
                array = pa.concat_arrays(array.chunks) if array.num_chunks else pa.array([], array.type)
            self.leaves((field["name"],), field["type"], array, data.num_rows, columns)
        deleted = deleted_rows(self.path, add)
        return [{path: values[i] for path, values in columns.items()} for i in range(data.num_rows) if i not in deleted]

    def leaves(self, path, type, array, rows, columns):
        """Adds the values of a column, and of all fields inside it, to columns."""
        if array is None:
            columns[path] = [None] * rows
        elif isinstance(type, dict):  # of a nested column only NULL or not counts
            columns[path] = [True if v else None for v in pc.is_valid(array).to_pylist()]
        else:
            columns[path] = plain_values(type, array)
        if isinstance(type, dict) and type["type"] == "struct":
            inner = dict(zip([f.name for f in array.type], array.flatten())) if array is not None else {}
            for field in type["fields"]:
                self.leaves(path + (field["name"],), field["type"], inner.get(self.physical(field)), rows, columns)


def vector_id(file):
    vector = file.get("deletionVector")
    return [vector["storageType"], vector["pathOrInlineDv"], vector.get("offset")] if vector else None


def actions(log):
    """Yields the actions of a log in the order of replay, from version 0 if all commits are there."""
    commits = sorted(f for f in os.listdir(log) if re.fullmatch(r"\d{20}\.json", f))
    start = 0
    if not commits or int(commits[0][:20]) > 0:
        found = [f for f in os.listdir(log) if re.fullmatch(r"\d{20}\.checkpoint.*\.parquet", f)]
        start = max(int(f[:20]) for f in found) + 1
        for name in sorted(f for f in found if int(f[:20]) == start - 1):
            yield from pq.read_table(os.path.join(log, name)).to_pylist()
    for name in commits:
        if int(name[:20]) >= start:
            with open(os.path.join(log, name), encoding="utf-8") as lines:
                yield from (json.loads(line) for line in lines if line.strip())


def deleted_rows(table, add):
    vector = add.get("deletionVector")
    if not vector:
        return ()
    from pyroaring import BitMap64
    kind, where = vector["storageType"], vector["pathOrInlineDv"]
    if kind == "i":
        data = z85(where)[:vector["sizeInBytes"]]
    else:
        if kind == "u":
            raw = z85(where[-20:]).hex()
            uuid = "-".join([raw[:8], raw[8:12], raw[12:16], raw[16:20], raw[20:]])
            where = os.path.join(table, where[:-20], "deletion_vector_%s.bin" % uuid)
        with open(re.sub("^file:/*", "/", where), "rb") as f:
            f.seek((vector.get("offset") or 0) + 4)  # the length stands before the vector
            data = f.read(vector["sizeInBytes"])
    return set(BitMap64.deserialize(data[4:]))  # behind a magic number


def z85(text):
    digits = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#"
    out = b""
    for i in range(0, len(text), 5):
        n = 0
        for c in text[i:i + 5]:
            n = n * 85 + digits.index(c)
        out += struct.pack(">I", n)
    return out


# --- Values --------------------------------------------------------------------------------------------------------
# Numbers stay numbers, decimals are unscaled integers, dates are days and timestamps microseconds since 1970, strings
# and binary are bytes.

def plain_values(type, array):
    if type in ("date", "timestamp", "timestamp_ntz"):
        if type == "date":
            array = array.cast(pa.date32()).cast(pa.int32())
        else:
            zone = array.type.tz if pa.types.is_timestamp(array.type) else None
            array = array.cast(pa.timestamp("us", zone), safe=False).cast(pa.int64())
        return array.to_pylist()
    values = array.to_pylist()
    if type == "string":
        return [v.encode("utf-8") if isinstance(v, str) else v for v in values]
    if scale := ATOMIC.fullmatch(type):
        return [None if v is None else int(decimal.Decimal(v).scaleb(int(scale[2]))) for v in values]
    return values


def partition_value(type, text):
    """Reads a partition value as the protocol says; timestamps without a zone are taken for UTC."""
    if text is None or text == "":
        return None
    if type == "string":
        return text.encode("utf-8")
    if type == "binary":
        return text.encode("latin-1")
    if type == "boolean":
        return text.lower() == "true"
    if type in ("float", "double"):
        return float(text.replace("Infinity", "inf"))
    if type == "date":
        return days(text)
    if type in ("timestamp", "timestamp_ntz"):
        day, time = re.split("[ T]", re.sub(r" ?(Z|\+00:00)$", "", text), maxsplit=1)
        hour, minute, second = time.split(":")
        return (days(day) * 86400 + int(hour) * 3600 + int(minute) * 60) * 10**6 + int(decimal.Decimal(second).scaleb(6))
    if scale := ATOMIC.fullmatch(type):
        if re.fullmatch(r"-?\d+\.-\d+", text):  # delta-rs writes -1.5 as "-1.-5", which means the same to nobody: keep what was written
            text = "-" + text.replace("-", "")
        return int(decimal.Decimal(text).scaleb(int(scale[2])))
    return int(text)


def days(text):
    """Days since 1970 in the proleptic Gregorian calendar, for any year."""
    year, month, day = (int(v) for v in re.fullmatch(r"([+-]?\d+)-(\d+)-(\d+)", text).groups())
    year -= month <= 2
    era, month = year // 400, (month + 9) % 12
    of_era = year - era * 400
    return era * 146097 + of_era * 365 + of_era // 4 - of_era // 100 + (153 * month + 2) // 5 + day - 1 - 719468


def date_text(day):
    day += 719468
    era = day // 146097
    of_era = day - era * 146097
    year = (of_era - of_era // 1460 + of_era // 36524 - of_era // 146096) // 365
    rest = of_era - (365 * year + year // 4 - year // 100)
    month = (5 * rest + 2) // 153
    number = rest - (153 * month + 2) // 5 + 1
    month = month + 3 if month < 10 else month - 9
    year += era * 400 + (month <= 2)
    sign = "-" if year < 0 else "+" if year > 9999 else ""
    return "%s%04d-%02d-%02d" % (sign, abs(year), month, number)


def order(value):
    """What values compare by: NaN comes last and equals itself."""
    if isinstance(value, float):
        return (1, 0.0) if math.isnan(value) else (0, value)
    return value


def literal(type, value):
    """Writes a value as SQL of its type, or returns None where that cannot be done."""
    if type in ("byte", "short", "integer", "long"):
        return str(value)
    if type == "boolean":
        return "TRUE" if value else "FALSE"
    if type in ("float", "double"):
        if math.isnan(value) or math.isinf(value):
            return "CAST('%s' AS %s)" % ("NaN" if value != value else "Infinity" if value > 0 else "-Infinity", type.upper())
        if type == "float":  # Spark refuses a text above the greatest float, even where it would round to it
            value = struct.unpack("f", struct.pack("f", value))[0]
        return repr(value) + ("F" if type == "float" else "D")
    if type == "date":
        return "DATE '%s'" % date_text(value)
    if type in ("timestamp", "timestamp_ntz"):
        second, micros = divmod(value, 10**6)
        day, second = divmod(second, 86400)
        text = "%s %02d:%02d:%02d.%06d" % (date_text(day), second // 3600, second // 60 % 60, second % 60, micros)
        return "%s '%s%s'" % (type.upper(), text, "Z" if type == "timestamp" else "")
    if type == "binary":
        return "X'%s'" % value.hex()
    if type == "string":
        try:
            return quote(value.decode("utf-8"))
        except UnicodeDecodeError:
            return None
    precision, scale = (int(v) for v in ATOMIC.fullmatch(type).groups())
    if len(str(abs(value))) > precision:
        return None
    text = str(abs(value)).rjust(scale + 1, "0")
    return "%s%s%sBD" % ("-" if value < 0 else "", text[:len(text) - scale], "." + text[len(text) - scale:] if scale else "")


def quote(text):
    for plain, escaped in (("\\", "\\\\"), ("'", "\\'"), ("\n", "\\n"), ("\0", "\\0")):
        text = text.replace(plain, escaped)
    return "'%s'" % text


def neighbour(type, value, rng):
    """Changes a value a little, so that predicates fall just beside a file's range."""
    if type == "boolean":
        return not value
    if type in ("string", "binary"):
        return rng.choice([value + b"a", value[:-1], value[:rng.randint(0, 40)], value[:32] + b"~"])
    if type == "double" and math.isfinite(value):
        return rng.choice([math.nextafter(value, math.inf), math.nextafter(value, -math.inf), value / 2, -value])
    if type in ("float", "double"):
        return rng.choice([0.0, -value, 1.5])
    return value + rng.choice([1, -1, 1, -1, 1000, -1000, 86400 * 10**6 if type.startswith("timestamp") else 30])


# --- Predicates ----------------------------------------------------------------------------------------------------

class Predicate:
    """SQL text with the function that judges a row: True, False or None."""

    def __init__(self, sql, judge, types, simple=False):
        self.sql, self.judge, self.types, self.simple = sql, judge, types, simple


def negate(p):
    def judge(row):
        value = p.judge(row)
        return None if value is None else not value
    return Predicate("NOT (%s)" % p.sql, judge, p.types)


def join(word, a, b):
    def judge(row):
        values, decides = (a.judge(row), b.judge(row)), word == "OR"
        return decides if decides in values else None if None in values else not decides
    return Predicate("(%s) %s (%s)" % (a.sql, word, b.sql), judge, a.types | b.types)


class Generator:
    def __init__(self, table, files, seed):
        self.rng = random.Random(seed)
        self.columns = []  # (path, type or None for nested columns, values)
        self.left_out = collections.Counter({"unreadable partition column": len(table.unreadable)})
        self.unreadable = table.unreadable
        self.collect((), table.fields, [row for rows in files.values() for row in rows])

    def collect(self, prefix, fields, rows):
        for field in fields:
            path, type = prefix + (field["name"],), field["type"]
            if "char(" in (field.get("metadata") or {}).get("__CHAR_VARCHAR_TYPE_STRING", "").replace("varchar(", ""):
                self.left_out["padded char"] += 1
                continue
            nested = isinstance(type, dict)
            if not prefix and field["name"] in self.unreadable:
                continue
            if not nested and type not in KNOWN and not ATOMIC.fullmatch(type):
                self.left_out[type] += 1
                continue
            values = [] if nested else sorted({row[path] for row in rows if row[path] is not None}, key=order)
            self.columns.append((path, None if nested else type, values))
            if nested and type["type"] == "struct":
                self.collect(path, type["fields"], rows)

    def nulls(self):
        """IS NULL and IS NOT NULL of every column."""
        for path, type, _ in self.columns:
            yield self.null(path, type, True)
            yield self.null(path, type, False)

    def null(self, path, type, wanted):
        sql = "%s IS %sNULL" % (self.name(path), "" if wanted else "NOT ")
        return Predicate(sql, lambda row: (row[path] is None) == wanted, frozenset([self.kind(type)]), True)

    def name(self, path):
        return ".".join("`%s`" % part.replace("`", "``") for part in path)

    def kind(self, type):
        return type.split("(")[0] if type else "nested"

    def next(self):
        pick = self.rng.random()
        if pick < 0.7:
            return self.leaf()
        if pick < 0.8:
            return negate(self.leaf())
        joined = join(self.rng.choice(["AND", "OR"]), self.leaf(), self.leaf())
        return negate(joined) if pick > 0.95 else joined

    def value(self, type, values):
        value = self.rng.choice(values)
        if self.rng.random() < 0.35:
            value = neighbour(type, value, self.rng)
        text = literal(type, value)
        return (value, text) if text is not None else self.value(type, values)

    def leaf(self):
        path, type, values = self.rng.choice(self.columns)
        if not values or self.rng.random() < 0.05:
            return self.null(path, type, self.rng.random() < 0.5)
        name, types, rng = self.name(path), frozenset([self.kind(type)]), self.rng

        def known(judge):  # a comparison with NULL is NULL
            return lambda row: None if row[path] is None else judge(order(row[path]))

        shape = rng.random()
        if shape < 0.1:
            members = [self.value(type, values) for _ in range(rng.randint(1, 4))]
            keys = [order(v) for v, _ in members]
            return Predicate("%s IN (%s)" % (name, ", ".join(t for _, t in members)), known(lambda v: v in keys), types, True)
        if shape < 0.2:
            (low, low_text), (high, high_text) = sorted((self.value(type, values) for _ in range(2)), key=lambda v: order(v[0]))
            low, high = order(low), order(high)
            return Predicate("%s BETWEEN %s AND %s" % (name, low_text, high_text), known(lambda v: low <= v <= high), types, True)
        value, text = self.value(type, values)
        value = order(value)
        if type == "string" and shape < 0.35:
            prefix = value.decode()[:rng.randint(1, 34)]
            pattern = quote(re.sub(r"([\\%_])", r"\\\1", prefix) + "%")
            return Predicate("%s LIKE %s" % (name, pattern), known(lambda v: v.startswith(prefix.encode())), types, True)
        if shape < 0.4:
            return Predicate("%s <=> %s" % (name, text), lambda row: row[path] is not None and order(row[path]) == value, types, True)
        sign, compare = rng.choice(COMPARISONS)
        return Predicate("%s %s %s" % (name, sign, text), known(lambda v: compare(v, value)), types, True)


KNOWN = {"byte", "short", "integer", "long", "boolean", "float", "double", "date", "timestamp", "timestamp_ntz", "binary", "string"}
COMPARISONS = [
    ("=", lambda a, b: a == b), ("=", lambda a, b: a == b), ("!=", lambda a, b: a != b),
    ("<", lambda a, b: a < b), ("<=", lambda a, b: a <= b), (">", lambda a, b: a > b), (">=", lambda a, b: a >= b),
]


# --- Asking --------------------------------------------------------------------------------------------------------

def ask(command, table, predicates):
    """Returns the answer to each predicate: the paths of the files that may match, or the error."""
    lines = "".join(json.dumps({"id": str(i), "predicate": p.sql}) + "\n" for i, p in enumerate(predicates))
    done = subprocess.run(command.split() + ["files", table, "--queries", "-", "--format", "json"],
                          input=lines.encode(), capture_output=True)
    if len(done.stdout.splitlines()) != len(predicates):  # the exit code is also 1 if an answer is an error
        raise RuntimeError(done.stderr.decode().strip())
    answers = {}
    for line in done.stdout.splitlines():
        answer = json.loads(line)
        answers[int(answer["id"])] = answer["error"] or {unescaped(path) for path in answer["candidates"] or []}
    return [answers[i] for i in range(len(predicates))]


def unescaped(path):
    """A path without escapes: old releases of delta-rs spell it otherwise in checkpoints."""
    while (once := urllib.parse.unquote(path)) != path:
        path = once
    return path


def examine(path, commands, count, seed, figures, findings):
    table = Table(path)
    writer = os.path.basename(os.path.dirname(os.path.abspath(path)))
    files = {add["path"]: table.rows(add) for add in table.adds.values()}
    generator = Generator(table, files, seed)
    predicates = list({p.sql: p for p in [*generator.nulls(), *(generator.next() for _ in range(count))]}.values())
    matching = [{file for file, rows in files.items() if any(p.judge(row) is True for row in rows)} for p in predicates]
    statistics = {add["path"]: add.get("stats") for add in table.adds.values()}
    wrong = 0
    for number, command in enumerate(commands):
        for p, truth, answer in zip(predicates, matching, ask(command, path, predicates)):
            label = next(iter(p.types)) if len(p.types) == 1 else "mixed"
            total = figures[writer, label]
            if isinstance(answer, dict):
                total["refused", number] += 1
                findings.append({"kind": "refused", "command": command, "table": path, "where": p.sql, "error": answer})
                continue
            answer = {file for file in files if unescaped(file) in answer}
            total["questions", number] += 1
            total["could", number] += len(files) - len(truth)
            total["skipped", number] += len(files.keys() - truth - answer)
            for file in sorted(truth - answer):
                wrong += 1
                total["WRONG", number] += 1
                rows = [{".".join(k): show(v) for k, v in row.items() if "`%s`" % k[-1] in p.sql} for row in files[file] if p.judge(row)]
                findings.append({"kind": "wrong", "command": command, "table": path, "where": p.sql, "simple": p.simple,
                                 "file": file, "rows": rows[:3], "stats": statistics[file]})
    return len(files), len(predicates), wrong, generator.left_out


def show(value):
    return value.decode("utf-8", "backslashreplace") if isinstance(value, bytes) else repr(value) if isinstance(value, float) else value


def main():
    options = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    options.add_argument("tables", nargs="+")
    options.add_argument("--deltaskip", action="append", help="command to ask; several are compared")
    options.add_argument("--count", type=int, default=300, help="predicates a table")
    options.add_argument("--seed", type=int, default=1)
    options.add_argument("--findings", help="write what is wrong to this file, one JSON object a line")
    args = options.parse_args()
    commands = args.deltaskip or ["deltaskip"]
    figures, findings, failed = collections.defaultdict(collections.Counter), [], 0
    for path in args.tables:
        try:
            files, asked, wrong, left_out = examine(path.rstrip("/"), commands, args.count, args.seed, figures, findings)
            print("%-60s %3d files %4d questions %s %s" % (path, files, asked, "%d WRONG" % wrong if wrong else "", dict(+left_out) or ""))
        except Exception as e:  # one broken table must not hide the others
            failed += 1
            print("%-60s FAILED: %s: %s" % (path, type(e).__name__, str(e)[:300]))
    print("\nFor each command: questions, then files skipped / files without a matching row")
    for (writer, label), total in sorted(figures.items()):
        cells = []
        for n in range(len(commands)):
            cells.append("%5d q %6d/%-6d %4.0f%%%s%s" % (
                total["questions", n], total["skipped", n], total["could", n], 100 * total["skipped", n] / max(1, total["could", n]),
                " %d refused" % total["refused", n] if total["refused", n] else "",
                " %d WRONG" % total["WRONG", n] if total["WRONG", n] else ""))
        print("%-24s %-13s %s" % (writer, label, " | ".join(cells)))
    if args.findings:
        with open(args.findings, "w", encoding="utf-8") as out:
            out.writelines(json.dumps(f, ensure_ascii=False) + "\n" for f in findings)
    sys.exit(1 if failed or any(f["kind"] == "wrong" for f in findings) else 0)


if __name__ == "__main__":
    main()
