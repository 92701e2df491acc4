//! Leadership transfers.

pub(crate) mod fitness;
pub(crate) mod leader_balance;
pub(crate) mod leader_transfer;
