//! Lists files with Delta Kernel, in the fastest way that we know.
use std::num::NonZero;
use std::ops::ControlFlow;
use std::sync::Arc;

use delta_kernel::arrow::array::AsArray;
use delta_kernel::engine::arrow_data::ArrowEngineData;
use delta_kernel::expressions::Predicate;
use delta_kernel::scan::StatsOptions;
use delta_kernel::{Engine, Snapshot, SnapshotRef};
use delta_kernel_default_engine::storage::store_from_url;
use delta_kernel_default_engine::DefaultEngineBuilder;

pub type Failure = Box<dyn std::error::Error>;

/// The form of the statistics in a table's checkpoint.
pub enum Statistics {
    Structs,
    Texts,
}

impl Statistics {
    /// Returns the fastest size of a batch that we have found. The kernel's default is 1,000.
    fn batch_rows(&self) -> NonZero<usize> {
        match self {
            Statistics::Structs => NonZero::new(32_768).unwrap(),
            Statistics::Texts => NonZero::new(4_096).unwrap(),
        }
    }
}

/// A table, and the threads that read it. It keeps nothing of the log.
pub struct Table {
    location: String,
    engine: Box<dyn Engine>,
}

impl Table {
    pub fn new(path: &str, statistics: Statistics) -> Result<Table, Failure> {
        let url = delta_kernel::try_parse_uri(path)?;
        let engine = DefaultEngineBuilder::new(store_from_url(&url)?)
            .with_batch_size(statistics.batch_rows())
            .build();
        Ok(Table {
            location: url.into(),
            engine: Box::new(engine),
        })
    }

    /// Opens the newest version.
    pub fn snapshot(&self) -> Result<SnapshotRef, Failure> {
        Ok(Snapshot::builder_for(&self.location).build(self.engine.as_ref())?)
    }

    /// Visits the path of each file that may match, until `visit` breaks.
    pub fn each_path(
        &self,
        snapshot: SnapshotRef,
        predicate: Predicate,
        mut visit: impl FnMut(&str) -> ControlFlow<()>,
    ) -> Result<(), Failure> {
        // By default, the kernel also returns each file's statistics, and the expressions for reading its rows.
        let scan = snapshot
            .scan_builder()
            .with_predicate(Arc::new(predicate))
            .with_stats(StatsOptions::struct_columns(vec![]))
            .without_row_transforms()
            .build()?;
        for metadata in scan.scan_metadata(self.engine.as_ref())? {
            // visit_scan_files would copy much more than the path.
            let (data, selected) = metadata?.scan_files.into_parts();
            let data = ArrowEngineData::try_from_engine_data(data)?;
            let column = data.record_batch().column_by_name("path");
            let paths = column.and_then(|c| c.as_string_opt::<i32>());
            for (row, path) in paths.ok_or("a batch has no paths")?.iter().enumerate() {
                // Rows beyond the selection vector are selected.
                if selected.get(row) == Some(&false) {
                    continue;
                }
                if visit(path.ok_or("a file has no path")?).is_break() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }
}
