//! During a password rotation, every way of logging in accepts the old password beside the new one.

use std::time::Duration;

use highwater_client::admin::Admin;
use highwater_client::{Client, ErrorCode};
use highwater_protocol::message::RotatePasswordRequest;
use highwater_protocol::message::rotate_password_request::RotatedCredential;
use highwater_protocol::scram::RotationStep;
use highwater_tests::caller::Caller;
use highwater_tests::calls::serves;
use highwater_tests::login_node::LoginNode;
use highwater_tests::sasl::{self, Scram};
use serde_json::json;
use tokio::runtime::Runtime;

const SESSION: &str = "/v1/session";
const TAIL: &str = "/v1/tail?topic=t";
const HOUR: Duration = Duration::from_hours(1);

/// A node whose user `orders` has the password `secret`, and an administrator for it.
struct Fixture {
    node: LoginNode,
    http: Caller,
    admin: Admin,
    runtime: Runtime,
}

impl Fixture {
    fn start(settings: &[(&str, &str)]) -> Self {
        let node = LoginNode::start(settings);
        let http = Caller::new(node.process.http());
        let runtime = Runtime::new().expect("a runtime");
        let connecting = Client::builder(node.address("INSIDE").to_string()).connect();
        let admin = runtime.block_on(connecting).expect("connects").admin();
        Self { node, http, admin, runtime }
    }

    /// Returns when the old password expires, if there is one.
    fn rotate(&self, password: &str, overlap: Duration) -> Option<i64> {
        self.runtime.block_on(self.admin.rotate_password("orders", password, overlap)).expect("rotates")
    }

    fn finish(&self) {
        self.runtime.block_on(self.admin.finish_rotation("orders")).expect("finishes");
    }

    /// Returns whether a password works with SCRAM-SHA-256, SCRAM-SHA-512, PLAIN and HTTP Basic.
    fn accepts(&self, password: &str) -> [bool; 4] {
        let [sha_256, sha_512] = [Scram::Sha256, Scram::Sha512]
            .map(|scram| sasl::log_in(&mut self.node.outside(), scram, "orders", password).expect("answers"));
        let plain = sasl::log_in_plain(&mut self.node.outside(), "orders", password).expect("answers");
        let basic = self.http.with_password("orders", password).get(SESSION);
        [sha_256.error_code == 0, sha_512.error_code == 0, plain.error_code == 0, basic.status == 200]
    }

    /// Returns a browser that has logged in as `orders`.
    fn browser(&self, password: &str) -> Caller {
        let answer = self.http.post(SESSION, &json!({ "user": "orders", "password": password }).to_string());
        let (cookie, _) = answer.header("set-cookie").and_then(|all| all.split_once(';')).expect("a cookie");
        self.http.with("Cookie", cookie)
    }
}

#[test]
fn both_passwords_work_until_the_rotation_ends() {
    let fixture = Fixture::start(&[("audit.events", "+login")]);
    assert!(fixture.rotate("second", HOUR).is_some());
    assert!(fixture.rotate("second", HOUR).is_some(), "a repeated command keeps the old password");
    assert_eq!(fixture.accepts("secret"), [true; 4]);
    assert_eq!(fixture.accepts("second"), [true; 4]);
    assert_eq!(fixture.accepts("guess"), [false; 4]);
    fixture.node.logged("set the password, and keep the old one for 1 hour");

    let mut open = fixture.node.outside();
    assert_eq!(sasl::log_in(&mut open, Scram::Sha512, "orders", "secret").expect("answers").error_code, 0);
    fixture.finish();
    assert_eq!(fixture.accepts("secret"), [false; 4], "although the node has cached it");
    assert_eq!(fixture.accepts("second"), [true; 4]);
    assert!(serves(&mut open), "a connection stays open, as after an ordinary change");
    assert_eq!(fixture.rotate("second", HOUR), None, "the old password does not come back");

    fixture.rotate("third", HOUR);
    assert_eq!(sasl::set_password(&mut fixture.node.inside(), Scram::Sha256, "orders", "x").expect("answers"), 0);
    assert_eq!(fixture.accepts("second"), [false; 4], "Kafka's request revokes it for all mechanisms");
}

#[test]
fn a_login_that_began_during_the_rotation_cannot_use_the_old_password_after_it() {
    let fixture = Fixture::start(&[]);
    fixture.rotate("second", HOUR);
    let last = sasl::log_in_with_key(&mut fixture.node.outside(), Scram::Sha256, "orders", |challenge| {
        fixture.finish();
        Scram::Sha256.client_key("secret", challenge)
    });
    assert_eq!(last.expect("answers").error_code, ErrorCode::SaslAuthenticationFailed.number());
}

#[test]
fn sessions_tickets_and_tails_last_as_long_as_their_password() {
    let fixture = Fixture::start(&[("cluster.topics", "t:1:1")]);
    let basic = fixture.http.with_password("orders", "secret");
    let ticket = basic.post("/v1/tickets", r#"{"topics":["t"]}"#).json(200);
    let by_ticket = format!("{TAIL}&ticket={}", ticket["ticket"].as_str().expect("a ticket"));
    let earlier = fixture.browser("secret");
    let mut tail = basic.get(TAIL);

    fixture.rotate("second", HOUR);
    let with_old = fixture.browser("secret");
    let with_new = fixture.browser("second");
    earlier.get(SESSION).json(200);
    with_old.get(SESSION).json(200);
    assert_eq!(fixture.http.get(&by_ticket).status, 200);
    basic.post("/v1/topics/t/records", "{}").json(200);
    assert_eq!(tail.next("message")["offset"], "0");

    let listed = fixture.runtime.block_on(fixture.admin.list_rotations(None)).expect("lists");
    let clients = listed.rotations[0].clients_of_old_password();
    assert_eq!((clients[0].client_id.as_str(), clients[0].connections), ("http", 1), "the tail is a connection");

    fixture.rotate("second", Duration::from_millis(1));
    assert_eq!(tail.next("failure")["error"], "SASL_AUTHENTICATION_FAILED");
    fixture.node.logged("the old password of a user has expired");
    assert_eq!(fixture.accepts("secret"), [false; 4]);
    earlier.get(SESSION).fails(401, "the session has ended");
    with_old.get(SESSION).fails(401, "the session has ended");
    fixture.http.get(&by_ticket).fails(401, "ticket is invalid");
    with_new.get(SESSION).json(200);
}

#[test]
fn a_password_with_another_salt_is_rejected_with_the_reason() {
    let fixture = Fixture::start(&[]);
    let credential = |mechanism: i8| RotatedCredential {
        mechanism,
        iterations: 4096,
        salt: b"another salt".to_vec().into(),
        salted_password: vec![7; 32].into(),
    };
    let request = RotatePasswordRequest {
        user: "orders".to_owned(),
        step: RotationStep::Start.number(),
        overlap_ms: 60_000,
        credentials: vec![credential(1), credential(2)],
    };

    let response = fixture.node.inside().call(&request, 0).expect("answers");
    assert_eq!(response.error_code, ErrorCode::UnacceptableCredential.number());
    assert!(response.error_message.is_some_and(|message| message.contains("SCRAM can accept two passwords only")));
    assert_eq!(fixture.accepts("secret"), [true; 4]);
}
