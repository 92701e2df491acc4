//! The tests of the four machines: transcripts, models and properties.

mod controller_layers;
mod controller_machine;
mod data_machine;
mod group_machine;
mod group_model;
mod mirror_position;
mod queue_machine;
mod transcript;
mod txn_machine;
