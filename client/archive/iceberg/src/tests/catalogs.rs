//! Names and logins of REST catalogs.

use super::*;
use crate::{Error, Secret};

fn oauth(secret: &str) -> Login {
    Login::OAuth { client_id: "me".to_owned(), secret: Secret::Text(secret.to_owned()), scope: None, token_url: None }
}

async fn world_with(login: Login) -> World {
    let world = World::new(Home::Catalog).await;
    world.server.state().token = Some("first".to_owned());
    World { address: catalog(&world.server, login), ..world }
}

fn count(world: &World, part: &str) -> usize {
    world.server.state().requests.iter().filter(|(line, login)| line.contains(part) || login.contains(part)).count()
}

#[tokio::test]
async fn names_are_encoded_and_namespaces_created() {
    let (world, _) = World::with_table(Home::Catalog, 0).await;
    assert_eq!(world.server.state().data.namespaces, [json!(["lake"]), json!(["lake", "raw"])]);
    assert_eq!(count(&world, "GET /v1/config?warehouse=s3%3A%2F%2Flake"), 1);
    assert_eq!(count(&world, "/namespaces/lake%1Fraw/tables/shop.events"), 1);

    let TableAddress::Catalog(address) = world.address else { panic!("it is a catalog") };
    for name in ["orders", "lake.", ".orders", "lake.\"orders", "lake.\"..\""] {
        let address = TableAddress::Catalog(CatalogAddress { table: name.to_owned(), ..address.clone() });
        assert!(Table::load(&address).await.err().unwrap().to_string().contains("NAMESPACE.NAME"), "{name}");
    }
}

#[tokio::test]
async fn a_token_and_keys_are_renewed_when_they_are_rejected() {
    let world = world_with(oauth("a&b")).await;
    world.server.state().key = "handed-out".to_owned();
    let mut table = world.create().await.unwrap();
    archive(&mut table, 0..1).await;
    assert_eq!(count(&world, "/oauth/tokens"), 1);

    world.server.state().token = Some("second".to_owned());
    world.server.state().key = "renewed".to_owned();
    archive(&mut table, 1..2).await;
    assert_eq!(count(&world, "/oauth/tokens"), 2);
    assert_eq!(table.files().s3().await.unwrap().unwrap().keys().await.unwrap().id, "renewed");
}

#[tokio::test]
async fn a_token_and_keys_are_renewed_before_they_end() {
    let world = world_with(oauth("a&b")).await;
    world.server.state().lifetime_s = Some(0);
    let mut table = world.create().await.unwrap();
    world.server.state().token = Some("second".to_owned());
    world.server.state().key = "renewed".to_owned();
    world.server.state().requests.clear();
    archive(&mut table, 0..1).await;
    assert_eq!((count(&world, "Bearer first"), count(&world, "Credential=own")), (0, 0));
}

#[tokio::test]
async fn a_wrong_login_is_denied_and_not_repeated_in_the_error() {
    assert!(world_with(Login::Token(Secret::Text("first\r\n".to_owned()))).await.create().await.is_ok());
    for login in [Login::Token(Secret::Text("wrong".to_owned())), oauth("wrong"), Login::None] {
        let world = world_with(login).await;
        let Err(Error::Denied(text)) = world.create().await else { panic!("it should be denied") };
        assert!(text.contains("check the login") && !format!("{text} {:?}", world.address).contains("wrong"), "{text}");
    }
}

#[tokio::test]
async fn requests_are_signed_for_the_service() {
    let world = world_with(Login::SigV4 { service: "s3tables".to_owned(), region: Some("eu-west-1".to_owned()) }).await;
    world.server.state().token = None;
    archive(&mut world.create().await.unwrap(), 0..1).await;
    assert_eq!(count(&world, "/eu-west-1/s3tables/aws4_request"), count(&world, " /v1/"));
}

#[tokio::test]
async fn a_catalog_need_not_hand_out_keys() {
    let world = World::new(Home::Catalog).await;
    world.server.state().cannot_vend = true;
    archive(&mut world.create().await.unwrap(), 0..1).await;
    world.check(1).await;
}

#[tokio::test]
async fn another_uri_is_followed_only_on_the_same_server() {
    let (world, _) = World::with_table(Home::Catalog, 0).await;
    let other = Server::start().await;
    world.server.state().overrides.insert("uri", other.url.clone());
    world.load().await;
    assert_eq!(other.state().requests, []);

    world.server.state().overrides.insert("uri", format!("{}/", world.server.url));
    let TableAddress::Catalog(address) = world.address else { panic!("it is a catalog") };
    let branch = TableAddress::Catalog(CatalogAddress { url: format!("{}/main", world.server.url), ..address });
    assert!(Table::load(&branch).await.unwrap().is_some());
}

#[tokio::test]
async fn glue_needs_a_database_with_a_location() {
    let world = world_with(Login::SigV4 { service: "glue".to_owned(), region: None }).await;
    world.server.state().token = None;
    assert!(world.create().await.err().unwrap().to_string().contains("create the database lake.raw with a location"));
    assert_eq!(count(&world, "POST"), 0);
}

#[tokio::test]
async fn a_setting_is_followed_or_no_table_is_created() {
    let world = World::new(Home::Catalog).await;
    for (name, value) in [("s3.sse.type", "custom"), ("s3.acl", "public-read"), ("write.data.path", "s3://other")] {
        world.server.state().table_config = [(name, value.to_owned())].into();
        assert!(world.create().await.err().unwrap().to_string().contains(name));
        assert_eq!(world.server.state().data.table, None);
    }

    world.server.state().table_config = [("s3.sse.type", "KMS".to_owned()), ("s3.sse.key", "k".to_owned())].into();
    let mut table = world.create().await.unwrap();
    archive(&mut table, 0..1).await;
    assert_eq!(world.server.state().encryptions, vec![Some("k".to_owned()); 3]);

    world.set_property("encryption.key-id", "later").await;
    table.refresh().await.unwrap();
    assert!(try_archive(&mut table, DAY, 1..2).await.unwrap_err().to_string().contains("encryption.key-id"));
}

#[tokio::test]
async fn the_file_of_a_token_is_read_again() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "first\n").unwrap();
    let world = world_with(Login::Token(Secret::File(file.path().to_owned()))).await;
    let mut table = world.create().await.unwrap();

    std::fs::write(&file, "second\n").unwrap();
    world.server.state().token = Some("second".to_owned());
    archive(&mut table, 0..1).await;
}
