//! Fixed limits of the configuration, which no setting changes.
