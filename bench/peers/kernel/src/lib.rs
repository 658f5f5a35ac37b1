//! Lists files with Delta Kernel, in the fastest way that we know.
use std::collections::HashMap;
use std::num::NonZero;
use std::sync::Arc;

use delta_kernel::arrow::array::{AsArray, BooleanArray, RecordBatch};
use delta_kernel::arrow::compute::filter_record_batch;
use delta_kernel::engine::arrow_data::ArrowEngineData;
use delta_kernel::expressions::Predicate;
use delta_kernel::scan::StatsOptions;
use delta_kernel::{Engine, Snapshot, SnapshotRef};
use delta_kernel_default_engine::storage::store_from_url_opts;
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
    /// The location is a folder or a URL. The options are those of object_store.
    pub fn new(location: &str, options: HashMap<String, String>, statistics: Statistics) -> Result<Table, Failure> {
        let url = delta_kernel::try_parse_uri(location)?;
        let engine = DefaultEngineBuilder::new(store_from_url_opts(&url, options)?)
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

    /// Returns the files that may match.
    pub fn files(&self, snapshot: SnapshotRef, predicate: Predicate) -> Result<Vec<RecordBatch>, Failure> {
        // By default, the kernel also returns each file's statistics, and the expressions for reading its rows.
        let scan = snapshot
            .scan_builder()
            .with_predicate(Arc::new(predicate))
            .with_stats(StatsOptions::struct_columns(vec![]))
            .without_row_transforms()
            .build()?;
        let mut batches = Vec::new();
        for metadata in scan.scan_metadata(self.engine.as_ref())? {
            // visit_scan_files would allocate strings and a map for each file.
            let (data, mut selected) = metadata?.scan_files.into_parts();
            let data = ArrowEngineData::try_from_engine_data(data)?;
            let files = needed_columns(data.record_batch())?;
            // Rows beyond the selection vector are selected.
            selected.resize(files.num_rows(), true);
            batches.push(filter_record_batch(&files, &BooleanArray::from(selected))?);
        }
        Ok(batches)
    }
}

/// Returns what a reader of the files' rows needs.
fn needed_columns(files: &RecordBatch) -> Result<RecordBatch, Failure> {
    let constants = files["fileConstantValues"].as_struct();
    Ok(RecordBatch::try_from_iter([
        ("path", files["path"].clone()),
        ("size", files["size"].clone()),
        ("partitionValues", constants["partitionValues"].clone()),
        ("deletionVector", files["deletionVector"].clone()),
    ])?)
}
