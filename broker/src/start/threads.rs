//! The threads that do a node's periodic and background work.

use std::net::SocketAddr;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::task::Waker;
use std::time::{Duration, Instant};

use highwater_features::server::Server;
use highwater_kafka::server::disconnect::ClosedPorts;
use highwater_node::tiering::Tiering;
use highwater_node::{Fatal, FlushReport, FlushedReplicas, Node, Urgency};
use highwater_services::base::actions::Actions;
use highwater_services::base::admission::Admission;
use highwater_services::base::budget::Budget;
use highwater_services::base::clocks::Clocks;
use highwater_services::base::counters::Metrics;
use highwater_services::base::disk_space;
use highwater_services::base::flush_pacer::{FlushPacer, let_flush_grow};
use highwater_services::base::gathering;
use highwater_services::base::notifiers::Notifiers;
use highwater_services::base::stopwatch::ProcessorStopwatch;
use highwater_services::base::{memory, platform, sockets};
use highwater_services::bucket::Buckets;
use highwater_services::events;
use highwater_services::events::output::STDERR;
use highwater_services::read::remote::RemoteReads;
use highwater_services::read::sessions::Sessions;
use highwater_storage::disk_queue::DiskWork;
use highwater_storage::error::StorageError;
use highwater_storage::limits::OPERATION_BYTES;
use highwater_storage::policy::FlushTime;

/// Exit status after a fatal error.
const EXIT_FATAL: i32 = 70;
/// How often a node's timers are checked.
const TICK_INTERVAL: Duration = Duration::from_millis(50);
/// A node counts as stuck once it has missed this many timer ticks, which is 10 s.
const MAX_MISSED_TICKS: u32 = 200;
/// The number of further ticks for which a stuck node reports its state in heartbeats, before it stops sending them.
const LAST_HEARTBEAT_TICKS: u32 = 20;
/// The number of consecutive checks at which a flush must appear stuck before it counts as stuck. After a pause of the
/// whole process, any flush appears stuck for a moment.
const STUCK_FLUSH_TICKS: u32 = 5;
/// After a flush of at most this many logs, the flusher thread runs their Raft steps itself, because waking a worker
/// would take longer.
const SMALL_FLUSH_LOGS: usize = 6;
/// The number of replicas whose Raft steps one worker task runs after a large flush. The steps of one task share their
/// writes to the sockets.
const STEPS_PER_TASK: usize = 64;
/// How often to check for background work.
const MAINTENANCE_INTERVAL: Duration = Duration::from_millis(50);
/// How often the reader looks for work without being notified.
const READER_INTERVAL: Duration = Duration::from_secs(1);

/// How often to look for compressed batches whose timestamps are not known yet.
const TIMESTAMP_INTERVAL: Duration = Duration::from_secs(1);
/// The niceness of the thread that decompresses batches to find their timestamps. Work that clients wait for has
/// priority.
const TIMESTAMP_NICENESS: i32 = 5;

/// How often the tiering thread runs the bucket's jobs if nothing wakes it earlier.
const TIERING_INTERVAL: Duration = Duration::from_millis(250);

/// Compaction sleeps in steps of this length, and checks after each whether the node is stopping.
const THROTTLE_SLEEP: Duration = Duration::from_millis(10);

/// How often compaction looks whether its settings have changed.
const CLEANER_SETTINGS_INTERVAL: Duration = Duration::from_millis(500);

/// A partition is synced when nothing has been written to it for this long.
const IDLE_SYNC: Duration = Duration::from_secs(5);

/// How often segments below the log start are deleted, and how often retention runs while the disk is too full for
/// records: an operator who frees space is waiting.
const TRIM_INTERVAL: Duration = Duration::from_secs(1);

/// How long verified segment bytes are trusted. They are verified again before they are sent once their last check is
/// between one and two of these intervals old.
const TRUST_ROUND: Duration = Duration::from_secs(300);

/// The interval at which the node saves a start point for one of its partitions. A start point lets a restart read only
/// the end of the active segment.
const START_POINT_INTERVAL: Duration = Duration::from_millis(500);

/// How often the journal overwrites its old entries, which may have been deleted from their logs.
const JOURNAL_ERASURE: Duration = Duration::from_secs(600);
/// How long after a start the journal first overwrites its old entries. If it waited for the full interval, a node that
/// restarts often would never overwrite them.
const FIRST_JOURNAL_ERASURE: Duration = Duration::from_secs(60);

/// The assumed maximum rate at which clients can fill memory, which is 32 Gbit/s. Memory is measured again before the
/// free memory could fill at this rate, but within the shortest and longest intervals.
const FASTEST_BYTES_PER_MS: usize = 4_000_000;
const SHORTEST_MEMORY_INTERVAL: Duration = Duration::from_millis(20);
const LONGEST_MEMORY_INTERVAL: Duration = Duration::from_millis(500);

/// State that the threads share.
#[derive(Clone)]
pub(crate) struct NodeThreads {
    node: Arc<Node>,
    notifiers: Arc<Notifiers>,
    clocks: Clocks,
    metrics: Arc<Metrics>,
    admission: Arc<Admission>,
    buckets: Arc<Buckets>,
    remote_reads: Arc<RemoteReads>,
    budget: Arc<Budget>,
    fetch_sessions: Arc<Sessions>,
    stopping: Arc<AtomicBool>,
    /// The number of rounds of the heartbeat thread since all replicas last got their tick. Rounds are counted instead
    /// of time, because time also passes while the whole process is paused.
    missed_ticks: Arc<AtomicU32>,
    retention_check: Duration,
    linger: Option<Duration>,
    kafka_addresses: Vec<SocketAddr>,
}

impl NodeThreads {
    pub(crate) fn new(server: &Server, kafka_addresses: Vec<SocketAddr>) -> Self {
        Self {
            node: Arc::clone(server.node()),
            notifiers: Arc::clone(server.cluster().notifiers()),
            clocks: server.cluster().clocks().clone(),
            metrics: Arc::clone(server.telemetry().metrics()),
            admission: Arc::clone(server.limits().admission()),
            buckets: Arc::clone(server.data().buckets()),
            remote_reads: Arc::clone(&server.data().reads().remote),
            budget: Arc::clone(server.limits().budget()),
            fetch_sessions: Arc::clone(server.data().sessions()),
            stopping: Arc::default(),
            missed_ticks: Arc::default(),
            retention_check: server.config().retention_check,
            linger: server.config().linger,
            kafka_addresses,
        }
    }

    /// Starts the threads of the node.
    pub(crate) fn start(&self) -> std::io::Result<Vec<std::thread::JoinHandle<()>>> {
        let mut started = vec![
            self.spawn("flusher", Self::flusher)?,
            self.spawn("ticker", Self::ticker)?,
            self.spawn("reconciler", Self::reconciler)?,
            self.spawn("maintenance", Self::maintenance)?,
            self.spawn("write-back", Self::write_back)?,
            self.spawn("heartbeats", Self::heartbeats)?,
            self.spawn("memory", Self::memory)?,
            self.spawn("retention", Self::retention)?,
            self.spawn("tiering", |threads| DiskWork::Upload.run(|| threads.tiering()))?,
            self.spawn("timestamps", Self::timestamps)?,
        ];
        for _ in 0..self.node.parallelism() {
            started.push(self.spawn("reader", |threads| DiskWork::Replication.run(|| threads.reader()))?);
            started.push(self.spawn("cleaner", |threads| DiskWork::Compaction.run(|| threads.cleaner()))?);
        }
        Ok(started)
    }

    fn spawn(&self, name: &str, run: fn(&Self)) -> std::io::Result<std::thread::JoinHandle<()>> {
        let threads = self.clone();
        let name = name.to_owned();
        std::thread::Builder::new().name(name.clone()).spawn(events::inheriting(move || {
            // Without this thread, the node would keep running for a while, and then hang.
            if catch_unwind(AssertUnwindSafe(|| run(&threads))).is_err() {
                tracing::error!(thread = name, "a thread panicked; exiting");
                exit();
            }
        }))
    }

    /// Tells all threads to stop.
    pub(crate) fn stop(&self) {
        self.stopping.store(true, Ordering::Release);
        self.node.store().begin_shutdown();
        self.notifiers.flusher.notify(Urgency::Urgent);
        self.notifiers.ticker.notify();
        self.notifiers.reconciler.notify();
        self.notifiers.maintenance.notify();
        self.notifiers.write_back.notify();
        self.notifiers.reader.notify();
        self.notifiers.cleaner.notify();
        self.notifiers.heartbeats.notify();
        self.notifiers.memory.notify();
        self.notifiers.retention.notify();
        self.notifiers.tiering.notify();
        self.notifiers.timestamps.notify();
    }

    fn is_stopping(&self) -> bool {
        self.stopping.load(Ordering::Acquire)
    }

    fn flusher(&self) {
        let mut actions = Actions::default();
        let mut pacer = FlushPacer::new(self.linger);
        while !self.is_stopping() {
            self.notifiers.flusher.wait(pacer.next_flush());
            if let Some((report, took)) = self.timed_flush(|| self.node.flush_small_logs(&mut actions)) {
                actions.run(&self.notifiers);
                self.node.record_flush_time(&report, FlushTime { disk: took, processor: Duration::ZERO });
            }

            let started = Instant::now();
            self.admission.begin_round();
            let mut replicas = FlushedReplicas::default();
            // A small flush decides nothing, and is not worth the system calls.
            let stopwatch = (self.node.unflushed_bytes() as u64 > OPERATION_BYTES).then(ProcessorStopwatch::start);
            let flushed = self.timed_flush(|| self.node.flush_without_steps(&mut replicas, &mut actions));
            let processor = stopwatch.map_or(Duration::ZERO, ProcessorStopwatch::elapsed);
            if flushed.is_some_and(|(report, _)| report.logs > SMALL_FLUSH_LOGS) {
                self.step_on_workers(replicas);
            } else {
                replicas.step(&mut actions);
            }
            actions.run(&self.notifiers);

            let Some((report, took)) = flushed else { continue };
            pacer.record_flush(started, report.writes);
            let time = FlushTime { disk: took.saturating_sub(processor), processor };
            let growth_wait = self.node.record_flush_time(&report, time);
            self.admission.wake();
            // This may hang like a flush.
            self.timed_flush(|| self.node.renew_disk_delay().map(|()| None));
            if let Some(wait) = growth_wait {
                let_flush_grow(wait, || self.node.unflushed_bytes());
            }
        }
    }

    /// Runs the Raft steps and socket writes of flushed replicas on worker tasks, so that the next flush can begin.
    fn step_on_workers(&self, mut replicas: FlushedReplicas) {
        while let Some(group) = replicas.take(STEPS_PER_TASK) {
            let notifiers = Arc::clone(&self.notifiers);
            self.admission.workers.runtime.spawn(async move {
                let mut actions = Actions::default();
                group.step(&mut actions);
                actions.run(&notifiers);
            });
        }
    }

    /// Runs a flush and counts it. Returns what it did and how long that took, unless it had nothing to do.
    fn timed_flush(
        &self,
        flush: impl FnOnce() -> Result<Option<FlushReport>, Fatal>,
    ) -> Option<(FlushReport, Duration)> {
        let started = Instant::now();
        self.metrics.set_running_flush(Some(started));
        let flushed = flush().unwrap_or_else(|error| self.exit_fatal(&error));
        self.metrics.set_running_flush(None);

        let report = flushed?;
        let took = started.elapsed();
        self.metrics.record_flush(&report, took);
        Some((report, took))
    }

    fn ticker(&self) {
        let mut actions = Actions::default();
        while !self.is_stopping() {
            self.notifiers.ticker.wait(TICK_INTERVAL);
            self.node.tick(self.clocks.read(), &mut actions);
            actions.run(&self.notifiers);
            self.missed_ticks.store(self.node.missed_ticks(), Ordering::Relaxed);
        }
    }

    /// Creates and deletes replicas as assigned by the controller. Each costs one or two syncs, and thousands may be
    /// due at once, so this must not delay the ticker.
    fn reconciler(&self) {
        let mut actions = Actions::default();
        while !self.is_stopping() {
            self.notifiers.reconciler.wait(TICK_INTERVAL);
            if let Err(error) = self.node.reconcile(self.clocks.read(), &mut actions) {
                tracing::error!(%error, "failed to apply the partition assignment");
            }
            actions.run(&self.notifiers);
        }
    }

    /// Runs the thread that writes segments back to the device as they grow. The maintenance thread cannot do this,
    /// because it would delay the writes while it prepares a journal file.
    fn write_back(&self) {
        while !self.is_stopping() {
            if !self.node.write_back() {
                self.notifiers.write_back.wait(MAINTENANCE_INTERVAL);
            }
            self.admission.wake();
        }
    }

    /// Reads entries from the disk for followers that lag.
    fn reader(&self) {
        let mut actions = Actions::default();
        while !self.is_stopping() {
            // Several notifications wake only one of these threads.
            if self.node.waiting_cold_reads() > 1 {
                self.notifiers.reader.notify();
            }
            match self.node.read_cold_entries() {
                Some(entries) => entries.deliver(&mut actions),
                None => self.notifiers.reader.wait(READER_INTERVAL),
            }
            actions.run(&self.notifiers);
        }
        // The next of these threads has to stop, too.
        self.notifiers.reader.notify();
    }

    /// Runs the thread that measures memory use, and resizes the caches and buffers that depend on it. It is a separate
    /// thread so that it never waits for a disk.
    fn memory(&self) {
        while !self.is_stopping() {
            memory::measure(self.node.store().open_file_count());
            let measured = memory::current();
            self.node.set_measured_memory(measured);

            if memory::planned().is_short() {
                self.fetch_sessions.fit_to_memory();
            }
            // Memory that is promised to large requests is not free for socket buffers.
            sockets::fit_to_memory(memory::with_reservations(), memory::available_bytes());
            self.budget.pools.fit_to_memory();

            let time_to_fill = Duration::from_millis((memory::free_for_buffers() / FASTEST_BYTES_PER_MS) as u64);
            self.notifiers.memory.wait(time_to_fill.clamp(SHORTEST_MEMORY_INTERVAL, LONGEST_MEMORY_INTERVAL));
        }
    }

    /// Deletes expired records. This has a thread of its own, because their age may have to be read from the disk.
    fn retention(&self) {
        let mut actions = Actions::default();
        let mut retained = Instant::now();
        while !self.is_stopping() {
            self.notifiers.retention.wait(self.retention_check.min(TRIM_INTERVAL));
            if self.is_stopping() {
                return;
            }
            if retained.elapsed() < self.retention_check && !self.node.is_retention_urgent() {
                self.node.trim_moved(&mut actions);
            } else {
                retained = Instant::now();
                if let Err(error) = self.node.apply_retention(self.clocks.read(), &mut actions) {
                    tracing::error!(%error, "failed to delete expired segments");
                }
            }
            self.node.roll_for_compaction(self.clocks.read().wall, &mut actions);
            self.node.apply_local_retention(self.clocks.read(), &mut actions);
            self.node.check_producer_limits(self.clocks.read().now);
            self.node.check_memory(self.clocks.read().now, &mut actions);
            self.remote_reads.maintain(self.node.remote_config());
            actions.run(&self.notifiers);
        }
    }

    /// Runs the thread for the bucket's jobs. This thread reads and verifies the data to upload, and other threads send
    /// it.
    fn tiering(&self) {
        let mut tiering = Tiering::default();
        let mut actions = Actions::default();
        let waker = Waker::from(Arc::clone(&self.notifiers.tiering));
        while !self.is_stopping() {
            tiering.run(&self.node, self.buckets.current().as_ref(), self.clocks.read(), &waker, &mut actions);
            actions.run(&self.notifiers);
            self.notifiers.tiering.wait(TIERING_INTERVAL);
        }
    }

    /// Finds the timestamps of compressed batches that were appended without validation, such as those of a mirror.
    fn timestamps(&self) {
        platform::set_thread_niceness(TIMESTAMP_NICENESS);
        while !self.is_stopping() {
            self.notifiers.timestamps.wait(TIMESTAMP_INTERVAL);
            self.node.store().compute_timestamps();
        }
    }

    /// Sends node heartbeats, which no other work may delay. They say whether the disk is stuck: a flush does not return, or a
    /// tick waits behind a write.
    fn heartbeats(&self) {
        let mut actions = Actions::default();
        let mut stuck_flush_ticks = 0;
        let mut closed_ports = None;
        let mut producers_waited = Duration::ZERO;
        while !self.is_stopping() {
            self.notifiers.heartbeats.wait(TICK_INTERVAL);
            self.admission.workers.wake_if_blocked();
            gathering::end_if_overdue(&self.notifiers, &self.admission.workers.runtime);
            producers_waited = self.sample_disk_load(producers_waited);

            let missed_ticks = self.missed_ticks.fetch_add(1, Ordering::Relaxed);
            stuck_flush_ticks = if self.metrics.stuck_flush().is_some() { stuck_flush_ticks + 1 } else { 0 };
            let is_stuck = stuck_flush_ticks >= STUCK_FLUSH_TICKS
                || missed_ticks >= MAX_MISSED_TICKS
                || self.node.is_handover_blocked();
            self.node.set_disk_stuck(self.node.identity().node_id, is_stuck);

            if missed_ticks < MAX_MISSED_TICKS + LAST_HEARTBEAT_TICKS {
                self.node.send_heartbeat(self.clocks.read(), &mut actions);
                actions.run(&self.notifiers);
            }
            if self.node.is_deposed() {
                closed_ports.get_or_insert_with(|| self.close_ports()).turn_away();
            } else {
                closed_ports = None;
            }

            if missed_ticks == MAX_MISSED_TICKS {
                tracing::warn!("this node is stuck, and leaves its partitions to the others; check its data disk");
            }
            if stuck_flush_ticks == STUCK_FLUSH_TICKS {
                tracing::warn!("a flush is stuck; check the disks of the data directory and of the journal");
            }
        }
    }

    /// Records a sample of the disk load for metrics. Returns the total time that producers have waited so far, which
    /// the next call takes as `waited_before`.
    fn sample_disk_load(&self, waited_before: Duration) -> Duration {
        let waited = self.admission.waited();
        let queue = self.node.store().disk_queue();
        let have_waited = waited > waited_before || self.admission.waiting() > 0 || queue.is_filled_by_syncs();
        self.metrics.disk_load.sample(queue, self.metrics.flush_time(), have_waited);
        waited
    }

    /// Closes the node's Kafka ports and disconnects its clients. Otherwise, clients would wait for their timeouts
    /// before they look for the new leaders.
    fn close_ports(&self) -> ClosedPorts {
        ClosedPorts::close(&self.kafka_addresses).unwrap_or_else(|error| {
            tracing::warn!(%error, "failed to disconnect the clients of this node");
            ClosedPorts::default()
        })
    }

    fn maintenance(&self) {
        let mut actions = Actions::default();
        let mut looked_for_idle = Instant::now();
        let mut trusted = Instant::now();
        let mut saved_start_point = Instant::now();
        let mut next_erasure = Instant::now() + FIRST_JOURNAL_ERASURE;
        let mut next_space_sample = Instant::now();
        while !self.is_stopping() {
            if next_space_sample <= Instant::now() {
                next_space_sample = Instant::now() + disk_space::SAMPLE_INTERVAL;
                self.metrics.disk_space.sample(&self.node);
            }
            self.notifiers.maintenance.wait(MAINTENANCE_INTERVAL);
            if let Err(error) = self.node.maintain(&mut actions) {
                self.exit_fatal(&error);
            }
            self.admission.wake();
            DiskWork::Replication.run(|| self.node.continue_transfers(self.clocks.read(), &mut actions));
            if looked_for_idle.elapsed() >= IDLE_SYNC {
                looked_for_idle = Instant::now();
                self.node.store().mark_idle_logs();
                self.node.store().note_journal_progress();
            }
            if saved_start_point.elapsed() >= START_POINT_INTERVAL {
                saved_start_point = Instant::now();
                self.node.save_start_point();
            }
            if next_erasure <= Instant::now() {
                next_erasure = Instant::now() + JOURNAL_ERASURE;
                self.node.store().erase_journal_soon();
            }
            if trusted.elapsed() >= TRUST_ROUND {
                trusted = Instant::now();
                self.node.store().begin_trust_round();
            }

            let scrubbed = DiskWork::Scrub.run(|| self.node.scrub(self.clocks.read().now, &mut actions));
            self.metrics.count_scrubbed(scrubbed);
            actions.run(&self.notifiers);
        }
    }

    /// Ends the process. These errors cannot be retried; a restart recovers from them.
    fn exit_fatal(&self, error: &Fatal) -> ! {
        self.node.log_problems();
        tracing::error!(%error, "exiting after a fatal error");
        if !tracing::enabled!(tracing::Level::ERROR) {
            STDERR.print(format!("highwater: {error}\n"));
        }
        exit()
    }

    /// Compacts one log after the other, within its share of the configured rate.
    fn cleaner(&self) {
        let mut actions = Actions::default();
        let mut idle_since = Instant::now();
        while !self.is_stopping() {
            if self.node.take_erasure_request() {
                self.node.erase_trimmed(self.clocks.read(), &mut self.cleaner_throttle(), &mut actions);
                actions.run(&self.notifiers);
            }

            let config = self.node.cleaner_config();
            let pause = Duration::from_millis(config.backoff_ms.max(1)).saturating_sub(idle_since.elapsed());
            if !pause.is_zero() {
                self.notifiers.cleaner.wait(pause.min(CLEANER_SETTINGS_INTERVAL));
                continue;
            }
            let mut throttle = self.cleaner_throttle();
            while config.is_enabled && !self.is_stopping() {
                self.node.erase_trimmed(self.clocks.read(), &mut throttle, &mut actions);
                actions.run(&self.notifiers);
                let cleaned = self.node.compact(self.clocks.read(), &mut throttle, &mut actions);
                actions.run(&self.notifiers);
                let Some(cleaned) = cleaned else { break };
                self.metrics.record_compaction(&cleaned);
            }
            idle_since = Instant::now();
        }
        // The next of these threads has to stop, too.
        self.notifiers.cleaner.notify();
    }

    /// Returns the rate limiter for compaction: a function that takes a number of bytes, and sleeps for as long as the
    /// configured rate requires. A changed rate also applies to a running compaction.
    fn cleaner_throttle(&self) -> impl FnMut(u64) -> Result<(), StorageError> {
        let mut owed_bytes = 0.0;
        let mut step_bytes = self.cleaner_step_bytes();
        let mut read_at = Instant::now();
        move |bytes| {
            owed_bytes += bytes as f64 * self.node.running_compactions() as f64;
            while !self.is_stopping() {
                if read_at.elapsed() >= CLEANER_SETTINGS_INTERVAL {
                    step_bytes = self.cleaner_step_bytes();
                    read_at = Instant::now();
                }
                if owed_bytes <= step_bytes {
                    return Ok(());
                }
                std::thread::sleep(THROTTLE_SLEEP);
                owed_bytes -= step_bytes;
            }
            Err(StorageError::Interrupted)
        }
    }

    /// Returns how many bytes compaction may handle for each [`THROTTLE_SLEEP`].
    fn cleaner_step_bytes(&self) -> f64 {
        self.node.cleaner_config().bytes_per_second.max(0.0) * THROTTLE_SLEEP.as_secs_f64()
    }
}

/// Exits the process with the fatal exit status, after the reason has been written to the events file.
fn exit() -> ! {
    if let Some(events) = events::current() {
        events.write_last();
    }
    STDERR.drain();
    std::process::exit(EXIT_FATAL)
}
