//! The checker finds each kind of anomaly, and none in a correct history.

mod anomalies;
mod random;
