//! A single node on a simulated disk. Its clock moves only when a test moves it. There are no sockets, and threads only
//! where a test is about them.

mod bench;
mod callers;
mod cleaning;
mod crash;
mod faults;
mod flush_mode;
mod full_disk;
mod held;
mod retention;
mod same_seed;
mod second_cluster;
mod serving;
mod start_points;
