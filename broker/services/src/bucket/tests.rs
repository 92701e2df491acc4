//! Tests that S3 and a folder both behave as a bucket must, and that each names the causes of its failures.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use bytes::Bytes;
use highwater_core::config::Settings;
use highwater_node::bucket::{Bucket, BucketError};
use highwater_tests::http_server::{self, Response};
use highwater_tests::s3::{self, Call, Fault, Operation};

use super::folder::Folder;
use super::requests::{OpenBucket, Shared};
use super::server::ServerBucket;
use super::store::Store;

const PART_BYTES: usize = 5 << 20;

fn open(url: &str, store: impl Store + 'static) -> OpenBucket {
    OpenBucket::new(url, Arc::new(store), Shared::new(Arc::default()).expect("threads"))
}

fn folder(path: &Path) -> OpenBucket {
    open("file:///b", Folder::new(path.to_owned()))
}

fn client(server: &s3::S3, name: &str, variables: &[(&str, &str)]) -> Result<ServerBucket, String> {
    let own = Settings::from([("remote.endpoint".to_owned(), server.endpoint())]);
    let variable = |name: &str| variables.iter().find(|(own, _)| *own == name).map(|(_, value)| (*value).to_owned());
    ServerBucket::s3(name, "prod/".to_owned(), "", &own, Default::default(), &variable)
}

fn s3() -> (s3::S3, OpenBucket) {
    let server = s3::S3::start();
    let bucket = open(s3::URL, client(&server, "logs", &s3::KEYS).expect("has keys"));
    (server, bucket)
}

/// Returns faults that hit only the first request of a kind.
fn once(operation: Operation, fault: Fault) -> impl FnMut(&Call) -> Fault {
    let mut fault = Some(fault);
    move |call| fault.take_if(|_| call.operation == operation).unwrap_or(Fault::None)
}

async fn keys(bucket: &OpenBucket, folder: &str) -> Vec<String> {
    let mut keys: Vec<String> =
        bucket.list(folder).await.expect("lists").into_iter().map(|object| object.key).collect();
    keys.sort();
    keys
}

async fn check_duties(bucket: &OpenBucket) {
    let many: Vec<String> = (10..35).map(|number| format!("a/0/{number}")).collect();
    for key in &many {
        bucket.put(key, Bytes::from("0123456789")).await.expect("writes");
    }
    assert_eq!(bucket.get("a/0/10", Some(2..5)).await.expect("reads"), "234");
    for range in [8..11, 10..12] {
        assert!(matches!(bucket.get("a/0/10", Some(range)).await, Err(BucketError::Damaged(_))));
    }
    assert!(matches!(bucket.get("a/0/9", None).await, Err(BucketError::NotFound(_))));
    assert!(matches!(bucket.copy("a/0/9", "ab/9").await, Err(BucketError::NotFound(_))));
    bucket.copy("a/0/10", "ab/copy").await.expect("copies");
    assert_eq!(bucket.get("ab/copy", None).await.expect("reads"), "0123456789");

    let mut upload = bucket.begin_upload("c/parts").await.expect("begins");
    let (first, last) = (upload.put_part(vec![1; PART_BYTES].into()), upload.put_part(vec![2; 3].into()));
    last.await.and(first.await).expect("takes parts");
    assert_eq!(keys(bucket, "").await.len(), many.len() + 1, "an unfinished upload is hidden");
    upload.complete().await.expect("completes");
    let seam = PART_BYTES as u64 - 1..PART_BYTES as u64 + 3;
    assert_eq!(bucket.get("c/parts", Some(seam)).await.expect("reads"), [1, 2, 2, 2][..]);
    bucket.begin_upload("d/aborted").await.expect("begins").abort().await.expect("aborts");

    assert_eq!((keys(bucket, "a").await, keys(bucket, "e").await), (many.clone(), Vec::new()));
    bucket.delete([many, vec!["e/missing".to_owned()]].concat()).await.expect("deletes");
    let mut folders = bucket.list_folders("").await.expect("lists");
    folders.sort();
    assert_eq!(folders, ["ab", "c"]);
}

#[tokio::test]
async fn s3_keeps_the_duties_of_a_bucket() {
    let (server, bucket) = s3();
    check_duties(&bucket).await;
    assert_eq!(server.open_uploads(), 0);
}

#[tokio::test]
async fn a_folder_keeps_the_duties_of_a_bucket() {
    let dir = tempfile::tempdir().expect("a directory");
    let uploads = dir.path().join(".uploads");
    fs::create_dir(&uploads).expect("creates");
    let left = fs::File::create(uploads.join("left")).expect("creates");
    left.set_modified(SystemTime::now() - Duration::from_secs(7200)).expect("sets the time");

    check_duties(&folder(dir.path())).await;
    assert_eq!(fs::read_dir(uploads).expect("is there").count(), 0);
}

#[tokio::test]
async fn a_folder_that_is_not_there_has_no_missing_objects() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("mount");
    let bucket = folder(&path);
    let fails_with = async |cause: &str| {
        let results = [
            bucket.get("a/b", None).await.map(drop),
            bucket.put("a/b", Bytes::new()).await,
            bucket.list("a").await.map(drop),
            bucket.delete(vec!["a/b".to_owned()]).await,
        ];
        for result in results {
            assert!(matches!(&result, Err(BucketError::Failed(text)) if text.contains(cause)), "{result:?}");
        }
    };
    fails_with("does not exist").await;

    fs::create_dir(&path).expect("the node has not created it");
    bucket.put("a/b", Bytes::new()).await.expect("writes");
    assert!(bucket.put("../outside", Bytes::new()).await.is_err());
    fs::rename(&path, dir.path().join("unmounted")).and_then(|()| fs::create_dir(&path)).expect("empties it");
    fails_with("mount it again").await;

    fs::write(path.join(highwater_node::IDENTITY_FILE), "").expect("writes");
    fails_with("data directory").await;
}

#[tokio::test]
async fn a_request_succeeds_in_spite_of_one_fault() {
    let (server, bucket) = s3();
    server.set(once(Operation::Put, Fault::Fail(503, "SlowDown")));
    bucket.put("a", Bytes::from("a")).await.expect("is sent again");
    server.set(once(Operation::Copy, Fault::Fail(200, "InternalError")));
    bucket.copy("a", "b").await.expect("is sent again");

    server.set(once(Operation::Complete, Fault::Lose));
    let mut upload = bucket.begin_upload("c").await.expect("begins");
    upload.put_part(Bytes::from("c")).await.expect("takes a part");
    upload.complete().await.expect("finds the object");

    server.set(once(Operation::Delete, Fault::Fail(501, "NotImplemented")));
    bucket.delete(vec!["a".to_owned()]).await.expect("deletes one by one");
    assert_eq!(server.keys(), ["b", "c"]);
}

#[tokio::test]
async fn a_change_that_has_not_happened_is_not_confirmed() {
    let (server, bucket) = s3();
    bucket.put("a", Bytes::from("old")).await.expect("writes");
    let mut upload = bucket.begin_upload("a").await.expect("begins");
    upload.put_part(Bytes::from("longer")).await.expect("takes a part");
    server.set(once(Operation::Complete, Fault::Fail(404, "NoSuchUpload")));
    assert!(matches!(upload.complete().await, Err(BucketError::Failed(_))));

    server.set(|_| Fault::Fail(200, "AccessDenied"));
    assert!(matches!(bucket.copy("a", "b").await, Err(BucketError::Denied(_))));
    let deleted = bucket.delete(vec!["a".to_owned()]).await;
    assert!(matches!(deleted, Err(BucketError::Denied(text)) if text.contains("s3:DeleteObject")));
}

#[tokio::test]
async fn errors_name_their_cause() {
    let (server, bucket) = s3();
    for (status, code, is_denied, cause) in [
        (404, "NoSuchBucket", false, "has no such bucket"),
        (404, "", false, "answered"),
        (400, "AuthorizationHeaderMalformed", false, "not in us-east-1: set remote.region=eu-north-1"),
        (403, "InvalidAccessKeyId", true, "does not know the access key"),
        (403, "SignatureDoesNotMatch", true, "the secret key is wrong"),
        (403, "AccessDenied", true, "the permission s3:GetObject"),
        (403, "RequestTimeTooSkewed", false, "the clocks"),
    ] {
        server.set(move |_| Fault::Fail(status, code));
        let error = bucket.get("a", None).await.expect_err(code);
        let text = error.to_string();
        assert!(text.starts_with("cannot read s3://logs/prod/a: ") && text.contains(cause), "{text}");
        assert_eq!(error, if is_denied { BucketError::Denied(text) } else { BucketError::Failed(text) });
    }
    assert_eq!(server.calls().len(), 7, "none was sent again");
}

#[test]
fn missing_credentials_are_named() {
    let server = s3::S3::start();
    for (variables, cause) in [
        (&[][..], "has no credentials"),
        (&[("AWS_SECRET_ACCESS_KEY", "hush"), ("AWS_ACCESS_KEY_ID", " ")], "but AWS_ACCESS_KEY_ID is not"),
        (&[("AWS_SECRET_ACCESS_KEY", "hush\nhush"), ("AWS_ACCESS_KEY_ID", "a")], "line break"),
        (&[("AWS_WEB_IDENTITY_TOKEN_FILE", "/token")], "but AWS_ROLE_ARN is not"),
    ] {
        let error = client(&server, "logs", variables).err().expect(cause);
        assert!(error.contains(cause) && !error.contains("hush"), "{error}");
    }
}

#[tokio::test]
async fn uploads_and_downloads_keep_their_rates() {
    let dir = tempfile::tempdir().expect("a directory");
    let shared = Shared::new(Arc::default()).expect("threads");
    shared.uploads.set_rate(10_000);
    shared.downloads.set_rate(10_000);
    let bucket = OpenBucket::new("file:///b", Arc::new(Folder::new(dir.path().to_owned())), shared);

    let begun = Instant::now();
    for _ in 0..2 {
        bucket.put("a", vec![0; 1000].into()).await.expect("writes");
    }
    for _ in 0..2 {
        bucket.get("a", Some(0..1000)).await.expect("reads");
    }
    assert!(begun.elapsed() >= Duration::from_millis(190), "each second request waits for the bytes of the first");
}

/// AWS rejects an upload to a bucket with Object Lock unless it has a checksum.
#[tokio::test]
async fn a_server_that_demands_a_checksum_gets_it_from_then_on() {
    let (sender, requests) = std::sync::mpsc::channel();
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = http_server::serve(listener, None, move |mut connection| {
        let has_checksum = connection.read_request()?.headers.contains_key("x-amz-checksum-sha256");
        sender.send(has_checksum).expect("the test waits");
        let refusal = Response::new(400, "<Error><Code>InvalidRequest</Code></Error>");
        let answer = if has_checksum { Response::new(200, "").with_header("etag: \"1\"") } else { refusal };
        connection.send(&answer.with_header("connection: close"))
    });

    let own = Settings::from([("remote.endpoint".to_owned(), format!("http://{address}"))]);
    let variable = |name: &str| s3::KEYS.iter().find(|(own, _)| *own == name).map(|(_, value)| (*value).to_owned());
    let bucket = ServerBucket::s3("logs", String::new(), "", &own, Default::default(), &variable).expect("has keys");
    for key in ["a", "b"] {
        bucket.put(key, Bytes::from("locked")).await.expect("is stored");
    }
    assert_eq!(requests.try_iter().collect::<Vec<_>>(), [false, true, true]);
}
