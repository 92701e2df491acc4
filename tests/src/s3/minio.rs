//! A MinIO server, to which requests are passed on as they were signed.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command, Stdio};

use tempfile::TempDir;

use super::{DEADLINE, KEYS, NAME};
use crate::http_server::Request;
use crate::loopback::ReservedPort;
use crate::wait;

pub(super) struct Minio {
    pub(super) address: SocketAddr,
    process: Child,
    _dir: TempDir,
    _port: ReservedPort,
}

impl Minio {
    /// Installs MinIO unless it is there, and starts it with an empty bucket.
    pub(super) fn start() -> Self {
        let installed = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/bucket/install")).output().expect("it runs");
        assert!(installed.status.success(), "{}", String::from_utf8_lossy(&installed.stderr));
        let program = String::from_utf8(installed.stdout).expect("a path");

        let dir = tempfile::tempdir().expect("a directory");
        let port = ReservedPort::take();
        let address = port.address();
        let [(_, user), (_, password)] = KEYS;
        let mut command = Command::new(program.trim());
        command.args(["server", "--quiet", "--address", &address.to_string()]).arg(dir.path()).stdout(Stdio::null());
        command.env("MINIO_ROOT_USER", user).env("MINIO_ROOT_PASSWORD", password);
        command.env("MINIO_BROWSER", "off").env("MINIO_UPDATE", "off");
        let minio = Self { address, process: command.spawn().expect("it starts"), _dir: dir, _port: port };

        let mut create = Command::new("curl");
        create.args(["--silent", "--fail", "--noproxy", "*", "--request", "PUT", &format!("http://{address}/{NAME}")]);
        create.args(["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", &format!("{user}:{password}")]);
        create.args(["--header", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]);
        wait::until("MinIO creates a bucket", DEADLINE, || create.status().expect("curl runs").success());
        minio
    }
}

impl Drop for Minio {
    fn drop(&mut self) {
        // The process may have ended already.
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// Returns the bytes of the server's answer, which tell the node to close its connection.
pub(super) fn pass_on(request: &Request, server: SocketAddr) -> io::Result<Vec<u8>> {
    let mut head = format!("{}\r\nconnection: close\r\n", request.line);
    for (name, value) in &request.headers {
        head += &format!("{name}: {value}\r\n");
    }
    let mut stream = TcpStream::connect(server)?;
    stream.write_all(&[head.as_bytes(), b"\r\n", &request.body].concat())?;
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer)?;
    Ok(answer)
}
