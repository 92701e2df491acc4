//! `highwater login` and `highwater logout`: single sign-on for commands.

use std::path::PathBuf;

use highwater_client::internal::ClientBuilderExt;
use highwater_client::{ClientBuilder, Sasl};
use highwater_common::sso::{DeviceClient, SignOnOffer, fetch_json};
use highwater_common::units;
use highwater_http::{Authorities, HttpClient};

use crate::connect::Connect;
use crate::failure::Failure;
use crate::password;
use crate::saved_login::{CALLBACK_PORT, Flow, LoginFile, SavedClient, SavedLogin};

/// Arguments of `login`.
#[derive(clap::Args, Clone, Debug)]
pub struct LoginArguments {
    #[command(flatten)]
    connect: Connect,
    /// Address of the cluster's console or HTTP port [default: port 8080 of the first bootstrap server].
    #[arg(value_name = "URL")]
    url: Option<String>,
    /// Trust the CAs in this file for the identity provider, beside those of the system [default: the CA of --tls].
    #[arg(long, value_name = "FILE")]
    provider_ca: Option<PathBuf>,
    /// Read the client's secret from this file, for a provider that demands one.
    #[arg(long, value_name = "FILE")]
    client_secret_file: Option<PathBuf>,
    /// Log in with a browser on this host, also if the identity provider offers the device flow.
    #[arg(long)]
    browser: bool,
    /// Let that browser come back to this port of localhost; 0 picks a free one.
    #[arg(long, value_name = "PORT", default_value_t = CALLBACK_PORT, value_parser = units::number::<u16>(0))]
    callback_port: u16,
}

/// Arguments of `logout`.
#[derive(clap::Args, Clone, Debug)]
pub struct LogoutArguments {
    #[command(flatten)]
    connect: Connect,
}

/// Runs `login`.
pub(crate) async fn log_in(arguments: LoginArguments) -> Result<(), Failure> {
    let connect = &arguments.connect;
    let builder = connect.builder_as_given()?;
    if builder.has_secret() {
        let advice = "remove the user, password or token from the flags, the HIGHWATER_ variables and the properties";
        return Err(Failure::Usage(format!("another login is set, which commands would use instead: {advice}")));
    }
    let file = LoginFile::of(&builder, connect.has_certificate()?)?;
    let client = SavedClient {
        device: device_client(&arguments, &builder).await?,
        secret: arguments.client_secret_file.as_deref().map(password::read).transpose()?,
        ca_file: arguments.provider_ca.clone().or_else(|| connect.ca_file()).map(std::path::absolute).transpose()?,
    };

    let flow = Flow { needs_browser: arguments.browser, callback_port: arguments.callback_port };
    let login = SavedLogin::start(client, flow).await.map_err(Failure::error)?;

    let token = login.token.clone();
    let with_token = builder.sasl(Sasl::token(move || std::future::ready(Ok::<_, String>(token.clone()))));
    if let Err(error) = with_token.connect().await {
        return Err(Failure::error(format!(
            "the identity provider sent a token, but the login to the cluster failed: {error}"
        )));
    }
    let _lock = file.lock().await?;
    file.write(&login)?;
    eprintln!("logged in");
    Ok(())
}

/// Runs `logout`.
pub(crate) async fn log_out(LogoutArguments { connect }: LogoutArguments) -> Result<(), Failure> {
    let file = LoginFile::of(&connect.builder_as_given()?, connect.has_certificate()?)?;
    if !file.exists() {
        return Err(Failure::NotFound(
            "there is no login for this cluster: use the same -b and --tls as for `highwater login`".to_owned(),
        ));
    }

    let _lock = file.lock().await?;
    let login = file.read();
    // The file goes first, so that a damaged one or a provider that is down keeps nobody logged in.
    file.delete()?;
    if let Ok(login) = login
        && let Err(why) = login.revoke().await
    {
        eprintln!("the refresh token is deleted here, but not revoked: {why}");
    }
    eprintln!("logged out");
    Ok(())
}

/// Fetches the single sign-on provider and client from the cluster's HTTP port. The Kafka port reveals nothing before
/// authentication.
async fn device_client(arguments: &LoginArguments, builder: &ClientBuilder) -> Result<DeviceClient, Failure> {
    let url = match &arguments.url {
        Some(url) => without_page(url).to_owned(),
        None => default_url(builder)?,
    };
    let authorities = arguments.connect.ca_file().map(|path| Authorities::of_file("--tls", path));
    let http = HttpClient::direct(authorities.unwrap_or_default());

    let advice = "name the address of the console, as in `highwater login https://kafka.example`";
    let offer: SignOnOffer =
        fetch_json(&http, &format!("{url}/v1/sso")).await.map_err(|why| Failure::error(format!("{why}: {advice}")))?;
    offer.device.ok_or_else(|| Failure::error(format!("{url} has no single sign-on: set sso.client.id on its nodes")))
}

/// Removes the fragment and `/console` from a URL, because people copy the console's address from their browser.
fn without_page(url: &str) -> &str {
    let url = url.split_once('#').map_or(url, |(before, _)| before).trim().trim_end_matches('/');
    url.strip_suffix("/console").unwrap_or(url)
}

fn default_url(builder: &ClientBuilder) -> Result<String, Failure> {
    let scheme = if builder.has_tls() { "https" } else { "http" };
    let servers = builder.bootstrap_servers()?;
    let first = servers.first().and_then(|address| address.rsplit_once(':'));
    let (host, _port) = first.ok_or_else(|| Failure::Usage("name a node with -b".to_owned()))?;
    Ok(format!("{scheme}://{host}:8080"))
}
