//! The Rust kernel as a contestant. ../README.md describes its input and output.
use std::io::{BufRead, Write};
use std::ops::ControlFlow;
use std::time::Instant;

use delta_kernel::expressions::{Expression, Predicate};
use kernel_worker::{Failure, Statistics, Table};

/// Opens the table and counts the files that may contain a row with lower <= id <= upper. With first, it stops at 1.
fn files(path: &str, lower: i64, upper: i64, first: bool) -> Result<u64, Failure> {
    let statistics = if path.ends_with("/struct") {
        Statistics::Structs
    } else {
        Statistics::Texts
    };
    let table = Table::new(path, statistics)?;
    let id = Expression::column(["id"]);
    let predicate = Predicate::and(
        id.clone().ge(Expression::literal(lower)),
        id.le(Expression::literal(upper)),
    );
    let mut n = 0;
    table.each_path(table.snapshot()?, predicate, |_| {
        n += 1;
        if first {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    })?;
    Ok(n)
}

fn run(dir: &str, step: &str, steps: &serde_json::Value) -> Result<Option<(f64, u64)>, Failure> {
    let (table, bounds, first) = match step {
        "cold struct" => ("struct", "range", false),
        "cold json" => ("json", "range", false),
        "cold deltars" => ("deltars", "in_deltars", false),
        "first struct" => ("struct", "first", true),
        "first json" => ("json", "first", true),
        "commit" => ("commit", "in_commit", false),
        _ => return Ok(None),
    };
    let bounds = &steps[bounds];
    let (lower, upper) = (
        bounds[0].as_i64().ok_or("no bound")?,
        bounds[1].as_i64().ok_or("no bound")?,
    );
    let start = Instant::now();
    let n = files(&format!("{dir}/{table}"), lower, upper, first)?;
    Ok(Some((start.elapsed().as_secs_f64(), n)))
}

fn main() -> Result<(), Failure> {
    let dir = std::env::args().nth(1).ok_or("usage: kernel-worker DIR")?;
    let steps: serde_json::Value = serde_json::from_slice(&std::fs::read(format!("{dir}/steps.json"))?)?;
    let mut out = std::io::stdout().lock();
    for line in std::io::stdin().lock().lines() {
        let line = line?;
        let (verb, step) = line.split_once(' ').ok_or("a line is a verb and a step")?;
        let reply = match (verb, run_if(verb, &dir, step, &steps)) {
            (_, Err(e)) => serde_json::json!({"error": e.to_string()}),
            (_, Ok(None)) => serde_json::json!({"unsupported": true}),
            (_, Ok(Some((seconds, answer)))) => serde_json::json!({"seconds": seconds, "answer": answer}),
        };
        writeln!(out, "{reply}")?;
        out.flush()?;
    }
    Ok(())
}

/// To prepare a step, run it once. This warms the operating system's caches.
fn run_if(verb: &str, dir: &str, step: &str, steps: &serde_json::Value) -> Result<Option<(f64, u64)>, Failure> {
    match verb {
        "prepare" | "run" => run(dir, step, steps),
        _ => Ok(Some((0.0, 0))),
    }
}
