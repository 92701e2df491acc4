//! What a node records about itself for operators: counters, events, and the history behind the console's charts.

use std::collections::VecDeque;
use std::sync::Arc;

use highwater_protocol::message::describe_load_response::{LagSample, LoadSample};
use parking_lot::Mutex;

use crate::base::counters::Metrics;
use crate::base::lag_history::LagHistory;
use crate::events::EventLog;

/// How many samples of its load a node keeps.
pub const LOAD_SAMPLES: usize = 720;

/// The metrics and events of a node, and its recent samples of load and consumer lag.
pub struct Telemetry {
    metrics: Arc<Metrics>,
    events: Arc<EventLog>,
    /// The newest samples of the node's load, oldest first.
    load: Mutex<VecDeque<LoadSample>>,
    lag_history: Mutex<LagHistory>,
}

impl Telemetry {
    pub fn new(metrics: Metrics, events: Arc<EventLog>) -> Self {
        Self { metrics: Arc::new(metrics), events, load: Mutex::default(), lag_history: Mutex::default() }
    }

    pub fn metrics(&self) -> &Arc<Metrics> {
        &self.metrics
    }

    pub fn events(&self) -> &Arc<EventLog> {
        &self.events
    }

    /// Adds a sample of the node's load, unless the newest one has the same time. Returns whether it was added.
    pub fn add_load(&self, sample: LoadSample) -> bool {
        let mut samples = self.load.lock();
        if samples.back().is_some_and(|last| last.time_ms == sample.time_ms) {
            return false;
        }
        if samples.len() == LOAD_SAMPLES {
            samples.pop_front();
        }
        samples.push_back(sample);
        true
    }

    /// Returns the samples of the node's load from a wall time on, oldest first.
    pub fn load_since(&self, since_ms: i64) -> Vec<LoadSample> {
        self.load.lock().iter().filter(|sample| sample.time_ms >= since_ms).cloned().collect()
    }

    /// Adds a measurement of consumer lag. Each sample comes with the id of its group.
    pub fn add_lags(&self, samples: Vec<(String, LagSample)>) {
        self.lag_history.lock().add(samples);
    }

    /// Returns the samples of a group's lag, oldest first.
    pub fn lags_of(&self, group: &str) -> Vec<LagSample> {
        self.lag_history.lock().of(group)
    }
}
