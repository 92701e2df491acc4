//! The file with the login for one cluster, which only its owner can read.

use std::fs::{DirBuilder, File};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::PathBuf;

use highwater_client::ClientBuilder;
use highwater_client::internal::ClientBuilderExt;
use ring::digest::{SHA256, digest};

use super::tokens::SavedLogin;
use crate::failure::Failure;

#[derive(Clone)]
pub(crate) struct LoginFile(PathBuf);

impl LoginFile {
    /// Returns the file for the saved login of a cluster. Its name is a hash of the bootstrap servers, the use of TLS,
    /// and the use of a client certificate, which may be a login of its own.
    pub(crate) fn of(builder: &ClientBuilder, has_certificate: bool) -> Result<Self, Failure> {
        let named = std::env::var_os("XDG_CONFIG_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
        let config = named.or_else(|| Some(std::env::home_dir()?.join(".config")));
        let config =
            config.ok_or_else(|| Failure::error("there is no folder for logins: set HOME or XDG_CONFIG_HOME"))?;

        let mut servers: Vec<_> = builder.bootstrap_servers()?.iter().map(|address| address.to_lowercase()).collect();
        servers.sort();
        let way = format!("{} tls={} certificate={}", servers.join(","), builder.has_tls(), has_certificate);
        let name: String = digest(&SHA256, way.as_bytes()).as_ref().iter().map(|byte| format!("{byte:02x}")).collect();
        Ok(Self(config.join("highwater/logins").join(name).with_extension("json")))
    }

    pub(crate) fn exists(&self) -> bool {
        self.0.exists()
    }

    pub(crate) fn read(&self) -> Result<SavedLogin, Failure> {
        let text = highwater_text::file::read(&self.0).map_err(|error| self.failed("read", error))?;
        // The error of the parser may quote a token.
        serde_json::from_str(&text).map_err(|_| self.failed("read", "it is damaged, so run `highwater login`"))
    }

    /// Creates the folder, and waits until no other command changes the file. The lock ends when the result is dropped.
    pub(crate) async fn lock(&self) -> Result<File, Failure> {
        let path = self.0.with_extension("lock");
        let locked = tokio::task::spawn_blocking(move || -> io::Result<File> {
            DirBuilder::new().recursive(true).mode(0o700).create(path.parent().expect("it is in a folder"))?;
            let lock = File::create(path)?;
            lock.lock()?;
            Ok(lock)
        });
        locked.await.map_err(io::Error::other).flatten().map_err(|error| self.failed("lock", error))
    }

    /// Replaces the file in one step. The caller has the lock.
    pub(crate) fn write(&self, login: &SavedLogin) -> Result<(), Failure> {
        let write = || -> io::Result<()> {
            let new = self.0.with_extension("new");
            let mut file = File::options().write(true).create(true).truncate(true).mode(0o600).open(&new)?;
            file.write_all(&serde_json::to_vec(login)?)?;
            file.sync_data()?;
            std::fs::rename(new, &self.0)
        };
        write().map_err(|error| self.failed("write", error))
    }

    pub(crate) fn delete(&self) -> Result<(), Failure> {
        std::fs::remove_file(&self.0).map_err(|error| self.failed("delete", error))
    }

    fn failed(&self, verb: &str, why: impl std::fmt::Display) -> Failure {
        Failure::error(format!("cannot {verb} the login in {}: {why}", self.0.display()))
    }
}
