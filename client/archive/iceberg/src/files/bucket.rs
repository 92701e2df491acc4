//! Files in S3, with the user's credentials or with those that a catalog hands out.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use highwater_bucket::s3::{Credentials, Keys, S3, S3Settings, User};
use highwater_bucket::{Failure, FailureKind};
use highwater_http::Proxy;
use tokio::sync::Mutex;

use super::{RenewConfig, Reply, Request, settings};
use crate::format::metadata::Properties;
use crate::limits::CREDENTIALS_TIME;
use crate::{Error, Result, S3Options, epoch_ms, variable};

pub(super) struct Bucket {
    pub name: String,
    options: S3Options,
    renew: Option<RenewConfig>,
    client: Mutex<Client>,
}

struct Client {
    s3: Arc<S3>,
    /// When to renew the credentials. It is set only for credentials that the catalog has vended.
    renew_at: Option<Instant>,
}

impl Bucket {
    /// Creates the client for a table's S3 bucket. `config` is the catalog's configuration for the table's files.
    pub(super) fn open(
        name: &str,
        options: &S3Options,
        renew: Option<RenewConfig>,
        config: &Properties,
    ) -> Result<Self> {
        let client = Mutex::new(Client::open(name, options, config)?);
        Ok(Self { name: name.to_owned(), options: options.clone(), renew, client })
    }

    /// Returns an S3 client whose credentials have at least half of their lifetime left.
    pub(super) async fn s3(&self) -> Result<Arc<S3>> {
        let mut client = self.client.lock().await;
        if let Some(renew) = &self.renew
            && client.renew_at.is_some_and(|time| time <= Instant::now())
        {
            *client = Client::open(&self.name, &self.options, &renew().await?)?;
        }
        Ok(Arc::clone(&client.s3))
    }

    pub(super) async fn run(&self, key: &str, request: Request) -> Result<std::result::Result<Reply, Failure>> {
        match send(&*self.s3().await?, key, request.clone()).await {
            // Keys may end before their time, and each store has its own answer to that.
            Err(failure) if failure.kind != FailureKind::NotFound && self.expire_keys().await => {
                Ok(send(&*self.s3().await?, key, request).await)
            }
            reply => Ok(reply),
        }
    }

    /// Makes the next request renew the keys. Returns false if they are the user's own.
    async fn expire_keys(&self) -> bool {
        let mut client = self.client.lock().await;
        let Some(renew_at) = &mut client.renew_at else { return false };
        *renew_at = Instant::now();
        true
    }
}

impl Client {
    fn open(bucket: &str, options: &S3Options, config: &Properties) -> Result<Self> {
        let configured = |name: &str| config.get(name).filter(|value| !value.is_empty()).cloned();
        let keys = configured("s3.access-key-id").zip(configured("s3.secret-access-key"));
        let keys = keys.map(|(id, secret)| Keys { id, secret, token: configured("s3.session-token") });
        let renew_at = keys.is_some().then(|| Instant::now() + time_left(config) / 2);

        // The user's own credentials go to the user's own server, if a variable names one.
        let has_own_server = ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"].iter().any(|name| variable(name).is_some());
        let endpoint = if keys.is_some() || !has_own_server { settings::endpoint(config) } else { None };
        let settings = S3Settings {
            bucket: bucket.to_owned(),
            prefix: String::new(),
            region: options.region.clone().or(configured("client.region")).or(configured("s3.region")),
            endpoint: options.endpoint.clone().or(endpoint),
            credentials: keys.map_or(options.credentials(), Credentials::Keys),
            user: User::Command,
            proxy: Proxy::of_environment(),
            encryption: settings::encryption(config),
        };
        let s3 = S3::open(settings, &variable).map_err(Error::Invalid)?;
        Ok(Self { s3: Arc::new(s3), renew_at })
    }
}

fn time_left(config: &Properties) -> Duration {
    let end_ms = config.get("s3.session-token-expires-at-ms").and_then(|text| text.parse::<i64>().ok());
    let Some(end_ms) = end_ms else { return CREDENTIALS_TIME };
    let left_ms = end_ms.saturating_sub(epoch_ms(SystemTime::now())).max(0);
    Duration::from_millis(left_ms as u64)
}

async fn send(s3: &S3, key: &str, request: Request) -> std::result::Result<Reply, Failure> {
    let folder = if key.is_empty() { String::new() } else { format!("{key}/") };
    match request {
        Request::Read => s3.objects.get(key, None).await.map(Reply::Bytes),
        Request::Write(bytes) => s3.objects.put(key, bytes).await.map(|()| Reply::Done),
        Request::Create(bytes) => match s3.objects.create(key, bytes).await {
            Err(failure) if failure.kind == FailureKind::Exists => Ok(Reply::Exists),
            created => created.map(|()| Reply::Done),
        },
        Request::List { after } => {
            let keys = s3.objects.list_after(&folder, &format!("{folder}{after}")).await?;
            Ok(Reply::Names(keys.iter().filter_map(|key| key.strip_prefix(&folder)).map(str::to_owned).collect()))
        }
        Request::Delete(names) => {
            let keys: Vec<_> = names.iter().map(|name| format!("{folder}{name}")).collect();
            s3.objects.delete(&keys).await.map(|()| Reply::Done)
        }
    }
}
