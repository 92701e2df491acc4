//! What clients may cost a broker, however they behave. Some tests measure latency and memory: nothing else runs beside them.

mod greedy;
mod hostile;
mod http_limits;
mod open_files;
mod quotas;
