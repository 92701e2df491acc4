//! What `highwater login` leaves for later commands.
//!
//! Invariant: a saved token goes only to the bootstrap servers that it was saved for, and never without TLS if the login had TLS.

mod browser;
mod file;
mod tokens;

use highwater_client::{ClientBuilder, Sasl};

pub(crate) use self::browser::CALLBACK_PORT;
pub(crate) use self::file::LoginFile;
pub(crate) use self::tokens::{Flow, SavedClient, SavedLogin};
use crate::failure::Failure;

/// Returns the login that is saved for a cluster.
pub(crate) fn find(builder: &ClientBuilder, has_certificate: bool) -> Option<Sasl> {
    let file = LoginFile::of(builder, has_certificate).ok().filter(LoginFile::exists)?;
    Some(Sasl::token(move || {
        // A task of its own: a connection that gives up must not lose the new refresh token.
        let task = tokio::spawn(current_token(file.clone()));
        async move { task.await.map_err(|error| Failure::error(error.to_string()))? }
    }))
}

async fn current_token(file: LoginFile) -> Result<String, Failure> {
    let login = file.read()?;
    if !login.needs_renewal() {
        return Ok(login.token);
    }

    // Providers end a login whose refresh token is used twice. So commands take turns, and read the file again.
    let _lock = file.lock().await?;
    let mut login = file.read()?;
    if login.needs_renewal() {
        let renewed = login.renew().await;
        file.write(&login)?;
        if let Err(why) = renewed
            && login.has_expired()
        {
            return Err(Failure::error(format!("the login has expired ({why}): run `highwater login`")));
        }
    }
    Ok(login.token)
}
