//! One broker that is killed, loses power, or has a disk that fails or is full.

mod crash;
mod disk_faults;
mod power;
