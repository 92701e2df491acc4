use std::path::Path;

use super::*;
use crate::disk::sim::SimDisk;
use crate::disk::{Disk, OpenMode};
use crate::limits::{LEAST_WINDOW_BYTES, PIECE_TIME};

/// Runs pieces on a disk of this rate, and returns the time of the last one.
fn settle(window: &mut Window, mb_per_second: u64, pieces: usize) -> Duration {
    let mut took = Duration::ZERO;
    for _ in 0..pieces {
        took = Duration::from_micros(1000 + window.bytes() / PIECES / mb_per_second);
        window.record_piece(took, true);
    }
    took
}

#[test]
fn the_window_follows_the_rate_of_the_disk() {
    let mut window = Window::new(LEAST_WINDOW_BYTES);
    for (mb_per_second, pieces) in [(125, 30), (2000, 30), (25, 15)] {
        let took = settle(&mut window, mb_per_second, pieces);
        assert!((PIECE_TIME / 2..=PIECE_TIME).contains(&took), "{took:?} at {mb_per_second} MB/s");
    }
}

#[test]
fn an_unused_window_does_not_grow() {
    let mut window = Window::new(LEAST_WINDOW_BYTES);
    window.record_piece(Duration::from_millis(1), false);
    assert_eq!(window.bytes(), LEAST_WINDOW_BYTES);
}

#[test]
fn background_work_keeps_a_share_beside_large_flushes() {
    let mut window = Window::new(LEAST_WINDOW_BYTES);
    window.record_flush(8 << 20);
    window.record_piece(Duration::from_millis(60), true);
    assert!(window.bytes() >= 2 << 20);
}

#[test]
fn kinds_take_turns_however_many_threads_one_has() {
    use DiskWork::{Compaction, Read, WriteBack};
    let queue = &DiskQueue::new(Arc::new(PlainThreads), LEAST_WINDOW_BYTES);
    let order = &Mutex::new(Vec::new());
    let _hanging = queue.turn(Read, LEAST_WINDOW_BYTES);
    let running = queue.turn(Read, 1);
    std::thread::scope(|scope| {
        for (earlier, work) in [Read, Read, Read, WriteBack, WriteBack, Compaction].into_iter().enumerate() {
            scope.spawn(move || {
                let _turn = queue.turn(work, 1);
                order.lock().push(work);
            });
            while queue.state.lock().lines.iter().flatten().count() + order.lock().len() == earlier {
                std::thread::yield_now();
            }
        }
        drop(running);
    });
    assert_eq!(*order.lock(), [Compaction, WriteBack, Read, WriteBack, Read, Read]);
    assert_eq!(queue.state.lock().running_pieces, 1);
}

#[test]
fn a_read_in_pieces_ends_with_the_file() {
    let queue = DiskQueue::new(Arc::new(PlainThreads), 20);
    let file = SimDisk::new().open(Path::new("/file"), OpenMode::CreateNew).unwrap();
    let content = Vec::from_iter(0..100);
    file.write_at(&[&content], 0).unwrap();
    for (position, count) in [(3, 45), (70, 30), (77, 23), (100, 0)] {
        let mut buffer = [0; 45];
        assert_eq!(queue.read(file.as_ref(), &mut buffer, position as u64).unwrap(), count);
        assert_eq!(buffer[..count], content[position..position + count]);
    }
}

/// Reads made a flush slow, the next one large, and so the window wider, until a reader had most of the disk.
#[test]
fn one_window_begins_during_a_flush_unless_that_hangs() {
    let queue = DiskQueue::new(Arc::new(PlainThreads), LEAST_WINDOW_BYTES);
    let has_room_after_a_piece = || {
        drop(queue.turn(DiskWork::Read, queue.piece_bytes()));
        queue.state.lock().has_room_for(1)
    };
    let flush = queue.begin_flush(4 << 20);
    assert_eq!([(); 4].map(|()| has_room_after_a_piece()), [true, false, true, false]);
    drop(flush);
    assert_eq!([(); 4].map(|()| has_room_after_a_piece()), [true; 4]);
}

#[test]
fn reads_are_throttled_only_while_producers_need_the_disk() {
    let queue = DiskQueue::new(Arc::new(PlainThreads), LEAST_WINDOW_BYTES);
    let piece_bytes = queue.piece_bytes();
    let pauses = |bytes, now| [(); 3].map(|()| queue.state.lock().pause_before(bytes, now).as_millis());
    queue.note_full_disk();
    assert_eq!(pauses(piece_bytes, Duration::ZERO), [0, 25, 50]);
    queue.set_write_back_lagging(true);
    assert_eq!(pauses(piece_bytes / 4, DISK_MEMORY), [0, 6, 12]);
    assert!(!queue.has_work_to_spare());

    queue.set_write_back_lagging(false);
    assert_eq!(pauses(piece_bytes, DISK_MEMORY), [0; 3]);
    assert!(queue.has_work_to_spare());
}
