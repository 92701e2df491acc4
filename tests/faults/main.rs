//! One broker that is killed, loses power, or has a disk that fails, is full or is slow.

mod crash;
mod disk_faults;
mod power;
mod slow_disk;
