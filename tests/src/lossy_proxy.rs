//! A proxy in front of one broker that loses responses: the broker has done the work, and the client sees a closed connection.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use highwater_protocol::api::ApiKey;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

/// A proxy. It runs until its runtime ends.
#[derive(Clone, Default)]
pub struct LossyProxy {
    /// How many responses are still to be lost, by API key.
    losses: Arc<Mutex<BTreeMap<i16, usize>>>,
    /// How many were forwarded.
    responses: Arc<Mutex<BTreeMap<i16, usize>>>,
}

impl LossyProxy {
    /// Starts to forward to a broker, which must advertise the address of the listener.
    pub fn start(listener: TcpListener, broker: SocketAddr) -> Self {
        let proxy = Self::default();
        let shared = proxy.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(shared.clone().forward(client, broker));
            }
        });
        proxy
    }

    /// Loses the next `count` responses to this request.
    pub fn lose(&self, key: ApiKey, count: usize) {
        self.losses.lock().expect("no panic").insert(key as i16, count);
    }

    /// Returns how many responses are still to be lost.
    pub fn pending_losses(&self) -> usize {
        self.losses.lock().expect("no panic").values().sum()
    }

    /// Returns how many responses to this request were forwarded.
    pub fn responses(&self, key: ApiKey) -> usize {
        self.responses.lock().expect("no panic").get(&(key as i16)).copied().unwrap_or(0)
    }

    async fn forward(self, mut client: TcpStream, broker: SocketAddr) -> io::Result<()> {
        let mut broker = TcpStream::connect(broker).await?;
        loop {
            let request = read_frame(&mut client).await?;
            broker.write_all(&request).await?;
            let response = read_frame(&mut broker).await?;
            let key = i16::from_be_bytes([request[4], request[5]]);
            if let Some(count @ 1..) = self.losses.lock().expect("no panic").get_mut(&key) {
                *count -= 1;
                return Ok(());
            }
            *self.responses.lock().expect("no panic").entry(key).or_default() += 1;
            client.write_all(&response).await?;
        }
    }
}

/// Returns a frame with its length.
async fn read_frame(stream: &mut TcpStream) -> io::Result<Vec<u8>> {
    let length = stream.read_u32().await?;
    let mut frame = length.to_be_bytes().to_vec();
    frame.resize(4 + length as usize, 0);
    stream.read_exact(&mut frame[4..]).await?;
    Ok(frame)
}
