//! What clients and its host may cost a broker, however they behave. They are judged by memory, counts and processor time.

mod capped_sockets;
mod cgroups;
mod greedy;
mod hostile;
mod http_limits;
mod large_batches;
mod memory_causes;
mod open_files;
mod quotas;
mod small_memory;
mod surroundings;
