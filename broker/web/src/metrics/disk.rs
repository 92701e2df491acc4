//! Metrics of how full the disks are, who uses them, and who waits for them.

use highwater_features::server::Server;
use highwater_services::base::disk_load::name_of;
use highwater_services::base::disk_space::DiskUse;
use highwater_services::base::inodes::Inodes;
use highwater_services::base::page::Page;
use highwater_storage::disk_queue::DiskWork;

pub(super) fn write(page: &mut Page, server: &Server) {
    write_space(page, server);

    let help = "Share of the last 10 s in which producers or background work waited for the disk.";
    page.gauge("highwater_disk_saturation_ratio", help, server.telemetry().metrics().disk_load.saturation());

    if let Some(inodes) = Inodes::of(&server.config().dir) {
        page.gauge("highwater_disk_free_inodes", "Free inodes on the disk of the data directory.", inodes.free);
    }

    let admission = server.limits().admission();
    let help = "Bytes that may wait for the next flush before large producers wait.";
    page.gauge("highwater_flush_limit_bytes", help, admission.limit_bytes());
    page.gauge("highwater_producers_waiting", "Producers that wait because the disk is behind.", admission.waiting());
    let help = "Time that producers have waited because the disk was behind.";
    page.counter("highwater_producer_wait_seconds_total", help, admission.waited().as_secs_f64());

    let queue = server.node().store().disk_queue();
    let help = "Bytes of background work that may be at the disk at a time.";
    page.gauge("highwater_disk_window_bytes", help, queue.window_bytes());

    let help = "Time of a small flush that has the disk to itself, as lately measured.";
    page.gauge(
        "highwater_disk_delay_seconds",
        help,
        server.node().store().journal_queue().estimate().delay.as_secs_f64(),
    );

    let uses = DiskWork::ALL.map(|work| (format!("work=\"{}\"", name_of(work)), queue.use_by(work)));
    let name = "highwater_disk_work_seconds_total";
    page.family(name, "counter", "Time that background work was at the disk.");
    for (label, used) in &uses {
        page.sample(name, label, used.busy.as_secs_f64());
    }
    let name = "highwater_disk_wait_seconds_total";
    page.family(name, "counter", "Time that background work has waited for its turn at the disk.");
    for (label, used) in &uses {
        page.sample(name, label, used.waited.as_secs_f64());
    }
}

fn write_space(page: &mut Page, server: &Server) {
    let measured = server.telemetry().metrics().disk_space.disks();
    let disks: Vec<(String, DiskUse)> =
        measured.into_iter().map(|disk| (format!("kind=\"{}\"", disk.kind), disk)).collect();

    page.each("highwater_disk_size_bytes", "Size of the disk.", &disks, |disk| i64::try_from(disk.total_bytes).ok());

    let name = "highwater_disk_used_ratio";
    page.family(name, "gauge", "Share of the disk that is in use, as df shows it.");
    for (label, disk) in &disks {
        page.sample(name, label, disk.used_ratio());
    }

    let warning = server.config().disk_warning;
    let help = "1 while more of the disk is in use than disk.warning.percent allows.";
    page.each("highwater_disk_space_low", help, &disks, |disk| Some(i64::from(disk.is_low(warning))));

    let help = "Time until the node rejects records at the recent rate, if the disk is filling.";
    page.each("highwater_disk_time_to_full_seconds", help, &disks, |disk| {
        i64::try_from(disk.time_to_full?.as_secs()).ok()
    });
}
