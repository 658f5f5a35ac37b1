//! kernel-listing structs|texts TABLE serves Delta Kernel's runs for ../../../listing/peers.py.
//!
//! Each line of input is a read as JSON: an OR of ANDs of terms. The answer is a line with the paths that the read may
//! match, and with the processor time that all threads took to open the log and list them.
use std::io::{BufRead, Write};
use std::ops::ControlFlow;

use cpu_time::ProcessTime;
use delta_kernel::expressions::{Expression, Predicate};
use delta_kernel::schema::{DataType, StructType};
use kernel_worker::{Failure, Statistics, Table};
use serde::Deserialize;

/// A condition on one column.
#[derive(Deserialize)]
struct Term {
    /// A dot leads into a struct.
    column: String,
    /// The least and the greatest value, written like partition values. Without them, the term asks for NULL.
    between: Option<(String, String)>,
}

impl Term {
    fn predicate(&self, schema: &StructType) -> Result<Predicate, Failure> {
        let column = Expression::column(self.column.split('.'));
        let Some((low, high)) = &self.between else {
            return Ok(column.is_null());
        };
        let DataType::Primitive(kind) = type_of(schema, &self.column)? else {
            return Err(format!("{} is no primitive column", self.column).into());
        };
        if low == high {
            return Ok(column.eq(kind.parse_scalar(low)?));
        }
        Ok(Predicate::and(
            column.clone().ge(kind.parse_scalar(low)?),
            column.le(kind.parse_scalar(high)?),
        ))
    }
}

fn type_of<'a>(schema: &'a StructType, column: &str) -> Result<&'a DataType, Failure> {
    let (name, below) = column.split_once('.').unwrap_or((column, ""));
    let field = schema.field(name).ok_or(format!("there is no column {name}"))?;
    match field.data_type() {
        DataType::Struct(fields) => type_of(fields, below),
        leaf => Ok(leaf),
    }
}

fn list(table: &Table, alternatives: &[Vec<Term>]) -> Result<Vec<String>, Failure> {
    let snapshot = table.snapshot()?;
    let schema = snapshot.schema();
    let mut conjunctions = Vec::new();
    for terms in alternatives {
        let predicates: Result<Vec<_>, _> = terms.iter().map(|term| term.predicate(&schema)).collect();
        conjunctions.push(Predicate::and_from(predicates?));
    }
    let mut paths = Vec::new();
    table.each_path(snapshot, Predicate::or_from(conjunctions), |path| {
        paths.push(path.to_owned());
        ControlFlow::Continue(())
    })?;
    Ok(paths)
}

fn main() -> Result<(), Failure> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let table = match args.as_slice() {
        [form, path] if form == "structs" => Table::new(path, Statistics::Structs)?,
        [form, path] if form == "texts" => Table::new(path, Statistics::Texts)?,
        _ => return Err("usage: kernel-listing structs|texts TABLE".into()),
    };
    let mut out = std::io::stdout().lock();
    for line in std::io::stdin().lock().lines() {
        let alternatives: Vec<Vec<Term>> = serde_json::from_str(&line?)?;
        let began = ProcessTime::now();
        let paths = list(&table, &alternatives)?;
        let seconds = began.elapsed().as_secs_f64();
        writeln!(out, "{}", serde_json::json!({"seconds": seconds, "paths": paths}))?;
        out.flush()?;
    }
    Ok(())
}
