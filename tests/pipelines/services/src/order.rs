//! An order, as JSON in requests and in records.

use std::num::NonZeroU64;

use serde::{Deserialize, Serialize};

#[derive(Deserialize, Serialize)]
pub(crate) struct Order {
    /// Chosen by the caller, so that a repeated request can be recognised.
    pub(crate) id: String,
    pub(crate) cents: NonZeroU64,
    pub(crate) card: String,
}

impl Order {
    pub(crate) fn parse(json: &[u8]) -> Result<Self, String> {
        let json = json.strip_prefix("\u{feff}".as_bytes()).unwrap_or(json);
        let order: Self = serde_json::from_slice(json)
            .map_err(|error| format!("an order must be JSON in UTF-8 with id, cents and card: {error}"))?;
        if order.id.trim().is_empty() {
            return Err("the id of an order must not be empty".to_owned());
        }
        Ok(order)
    }
}
