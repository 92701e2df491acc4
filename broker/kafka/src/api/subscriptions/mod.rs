//! Push subscriptions. Only Highwater has these requests. A subscription has the rights of the group with its name.

pub(super) mod alter;
mod creation;
pub(super) mod describe;

use highwater_core::rejection::Rejection;
