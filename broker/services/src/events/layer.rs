//! Turns log lines into events.

use std::fmt::Debug;

use tracing::field::{Field, Visit};
use tracing::level_filters::LevelFilter;
use tracing::{Level, Metadata, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::layer::Context;
use tracing_subscriber::registry::LookupSpan;

use super::{Event, current, rebalances};

/// Returns the `tracing` layer that records log lines as events of the node whose thread logs them, whatever
/// `log.level` is.
pub fn layer<S: Subscriber + for<'a> LookupSpan<'a>>() -> impl Layer<S> {
    EventLayer.with_filter(filter_fn(is_event).with_max_level_hint(LevelFilter::INFO))
}

/// Whether a log line comes from the node itself, rather than from a library or the audit log, and is not about a
/// rebalance.
fn is_event(line: &Metadata<'_>) -> bool {
    let is_own = line.target().starts_with("highwater") && !line.target().starts_with("highwater_client");
    is_own && line.target() != rebalances::TARGET && line.is_event() && *line.level() <= Level::INFO
}

struct EventLayer;

impl<S: Subscriber> Layer<S> for EventLayer {
    fn on_event(&self, line: &tracing::Event<'_>, _: Context<'_, S>) {
        let Some(log) = current() else { return };
        let mut event = Event::new(*line.metadata().level(), "");
        line.record(&mut event);
        log.record(event);
    }
}

impl Visit for Event {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.add(field.name(), value);
    }

    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.add(field.name(), format_args!("{value:?}"));
    }
}
