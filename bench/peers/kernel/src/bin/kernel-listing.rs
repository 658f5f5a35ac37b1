//! kernel-listing structs|texts TABLE OPTIONS serves Delta Kernel's runs for ../../../listing/peers.py.
//!
//! OPTIONS are those of the store, as JSON. Each line of input is a read as JSON: an OR of ANDs of terms. The answer has
//! two lines: the seconds that it took to open the log and list the files, and the files that the read may match.
use std::io::{BufRead, Write};
use std::time::Instant;

use cpu_time::ProcessTime;
use delta_kernel::arrow::array::RecordBatch;
use delta_kernel::arrow::json::writer::{JsonArray, WriterBuilder};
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

fn list(table: &Table, alternatives: &[Vec<Term>]) -> Result<Vec<RecordBatch>, Failure> {
    let snapshot = table.snapshot()?;
    let schema = snapshot.schema();
    let mut conjunctions = Vec::new();
    for terms in alternatives {
        let predicates: Result<Vec<_>, _> = terms.iter().map(|term| term.predicate(&schema)).collect();
        conjunctions.push(Predicate::and_from(predicates?));
    }
    table.files(snapshot, Predicate::or_from(conjunctions))
}

fn write_files(out: &mut impl Write, batches: &[RecordBatch]) -> Result<(), Failure> {
    let builder = WriterBuilder::new().with_explicit_nulls(true);
    let mut writer = builder.build::<_, JsonArray>(out);
    for batch in batches {
        writer.write(batch)?;
    }
    writer.finish()?;
    Ok(writeln!(writer.into_inner())?)
}

fn main() -> Result<(), Failure> {
    const USAGE: &str = "usage: kernel-listing structs|texts TABLE OPTIONS";
    let args: Vec<String> = std::env::args().skip(1).collect();
    let [form, location, options] = args.as_slice() else {
        return Err(USAGE.into());
    };
    let statistics = match form.as_str() {
        "structs" => Statistics::Structs,
        "texts" => Statistics::Texts,
        _ => return Err(USAGE.into()),
    };
    let table = Table::new(location, serde_json::from_str(options)?, statistics)?;
    let mut out = std::io::stdout().lock();
    for line in std::io::stdin().lock().lines() {
        let alternatives: Vec<Vec<Term>> = serde_json::from_str(&line?)?;
        let began = Instant::now();
        let processor = ProcessTime::now();
        let files = list(&table, &alternatives)?;
        let seconds = serde_json::json!({
            "processor": processor.elapsed().as_secs_f64(),
            "elapsed": began.elapsed().as_secs_f64(),
        });
        writeln!(out, "{seconds}")?;
        write_files(&mut out, &files)?;
        out.flush()?;
    }
    Ok(())
}
