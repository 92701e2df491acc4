//! Planned leadership transfers: away from a node that is unfit or stopping (`fitness`), back to the preferred replica
//! (`leader_balance`), and at a client's request (`leader_transfer`).

pub(crate) mod fitness;
pub(crate) mod leader_balance;
pub(crate) mod leader_transfer;
