//! The parameters that say which records a read, a search or a tail returns.

use highwater_filter::{CONDITIONS, Filter, KINDS};

use crate::http::error::HttpError;
use crate::http::extract::Query;

pub(super) const PARAMETERS: &[&str] = KINDS;

pub(in crate::http) fn of(query: &Query) -> Result<Filter, HttpError> {
    let mut filter = Filter::default();
    let mut count = 0;
    for name in PARAMETERS {
        // An empty field of a form is no condition.
        for text in query.all(name).filter(|text| !text.is_empty()) {
            if count == CONDITIONS {
                return Err(HttpError::invalid(format!("more than {CONDITIONS} filters")));
            }
            filter.add(name, text).map_err(|why| HttpError::invalid(format!("{name}={text:.200}: {why}")))?;
            count += 1;
        }
    }
    Ok(filter)
}
