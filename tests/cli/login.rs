//! `highwater login` with providers that are unusual or fail. `tests/console/sso.js` has a real one.

use std::collections::VecDeque;
use std::net::TcpListener;
use std::sync::{Arc, Mutex};

use highwater_tests::command::{ERROR, OK, finish, spawn_with};
use highwater_tests::http_server::{self, Response};
use highwater_tests::identity_provider::{SigningKey, published};
use highwater_tests::node::TestNode;
use serde_json::{Value, json};
use tempfile::TempDir;

/// A node, and a provider that gives prepared answers.
struct SignOn {
    node: TestNode,
    home: TempDir,
    key: SigningKey,
    issuer: String,
    script: Arc<Mutex<ProviderScript>>,
}

#[derive(Default)]
struct ProviderScript {
    answers: VecDeque<Response>,
    /// The bodies of the requests so far.
    forms: Vec<String>,
}

impl SignOn {
    fn start() -> Self {
        let script = Arc::default();
        let issuer = serve_provider(Arc::clone(&script));
        let key = SigningKey::new("a");
        let home = tempfile::tempdir().expect("a folder");
        let keys = home.path().join("keys");
        std::fs::write(&keys, published(&[&key])).expect("writes");
        let node = TestNode::builder().configured_listeners().start(&[
            ("listeners", "SASL_PLAINTEXT://127.0.0.1:0"),
            ("sasl.enabled.mechanisms", "OAUTHBEARER"),
            ("sasl.oauthbearer.jwks.endpoint.url", &format!("file://{}", keys.display())),
            ("sasl.oauthbearer.expected.issuer", &issuer),
            ("sasl.oauthbearer.expected.audience", "commands"),
            ("sasl.oauthbearer.sub.claim.name", "email"),
            ("sso.client.id", "commands"),
        ]);
        Self { node, home, key, issuer, script }
    }

    fn answer(&self, status: u16, body: &Value) {
        self.script.lock().expect("no panic").answers.push_back(Response::new(status, body.to_string()));
    }

    fn answer_with_code(&self) {
        let code = json!({
            "device_code": "d", "user_code": "u", "verification_uri": self.issuer, "expires_in": "60", "interval": "0",
        });
        self.answer(200, &code);
    }

    fn answer_with_tokens(&self, is_verified: bool) {
        let token = self.key.sign(&json!({
            "iss": self.issuer, "aud": "commands", "iat": 1, "exp": 1u64 << 33,
            "email": "ann@shop.example", "email_verified": is_verified,
        }));
        let tokens = json!({
            "token_type": "Bearer", "access_token": "a", "id_token": token, "refresh_token": "first", "expires_in": "3599",
        });
        self.answer(200, &tokens);
    }

    fn take_forms(&self) -> Vec<String> {
        std::mem::take(&mut self.script.lock().expect("no panic").forms)
    }

    #[track_caller]
    fn run(&self, code: i32, arguments: &[&str]) -> String {
        let bootstrap = self.node.process.kafka().to_string();
        let variables =
            [("HIGHWATER_BOOTSTRAP", &*bootstrap), ("XDG_CONFIG_HOME", self.home.path().to_str().expect("text"))];
        let done = finish(spawn_with(arguments, &variables), b"");
        assert_eq!(done.code, code, "{}", done.stderr);
        done.stderr
    }

    #[track_caller]
    fn log_in(&self, code: i32) -> String {
        self.run(code, &["login", &format!("http://{}", self.node.process.http())])
    }

    /// Makes the saved login older by half of its time.
    fn age(&self) {
        let files = std::fs::read_dir(self.home.path().join("highwater/logins")).expect("lists");
        let file = files.flatten().next().expect("a login").path().with_extension("json");
        let mut login: Value = serde_json::from_slice(&std::fs::read(&file).expect("reads")).expect("JSON");
        let number = |name: &str| login[name].as_i64().expect("a number");
        login["received_ms"] = json!(number("received_ms") - number("lifetime_ms") / 2);
        std::fs::write(file, login.to_string()).expect("writes");
    }
}

/// Returns its address.
fn serve_provider(script: Arc<Mutex<ProviderScript>>) -> String {
    let socket = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let issuer = format!("http://{}", socket.local_addr().expect("is bound"));
    let metadata = json!({
        "issuer": issuer, "scopes_supported": ["offline_access"],
        "authorization_endpoint": issuer, "token_endpoint": issuer, "device_authorization_endpoint": issuer,
    });
    http_server::serve(socket, None, move |mut connection| {
        let request = connection.read_request()?;
        let answer = if request.method() == "GET" {
            Response::new(200, metadata.to_string())
        } else {
            let mut script = script.lock().expect("no panic");
            script.forms.push(String::from_utf8_lossy(&request.body).into_owned());
            script.answers.pop_front().expect("an answer is prepared")
        };
        connection.send(&answer.with_header("connection: close"))
    });
    issuer
}

#[test]
fn a_login_adapts_to_refusals_and_outlasts_a_server_error() {
    let sso = SignOn::start();
    sso.answer(
        400,
        &json!({ "error": "invalid_request", "error_description": "Missing parameter: code_challenge_method" }),
    );
    sso.answer(400, &json!({ "error": "invalid_scope" }));
    sso.answer_with_code();
    sso.answer(503, &Value::Null);
    sso.answer_with_tokens(true);
    sso.log_in(OK);
    let forms = sso.take_forms();
    assert!(forms[1].contains("offline_access") && !forms[2].contains("offline_access"), "{forms:?}");
    assert!(forms[4].contains("code_verifier"), "{forms:?}");

    sso.answer_with_code();
    sso.answer(400, &json!({ "error": "not_allowed" }));
    sso.answer_with_code();
    sso.answer_with_tokens(true);
    assert_eq!(sso.log_in(OK).matches("confirm the code").count(), 2);
}

#[test]
fn an_unverified_email_address_names_no_user() {
    let sso = SignOn::start();
    sso.answer_with_code();
    sso.answer_with_tokens(false);
    assert!(sso.log_in(ERROR).contains("the login to the cluster failed"));
}

#[test]
fn a_failed_renewal_keeps_its_refresh_token_and_is_not_repeated_at_once() {
    let sso = SignOn::start();
    sso.answer_with_code();
    sso.answer_with_tokens(true);
    sso.log_in(OK);
    sso.take_forms();

    sso.age();
    sso.answer(200, &json!({ "token_type": "Bearer", "access_token": "a", "refresh_token": "second" }));
    sso.answer(400, &json!({ "error": "invalid_scope" }));
    sso.run(OK, &["topics"]);
    sso.run(OK, &["topics"]);
    assert_eq!(sso.take_forms().len(), 2, "without scopes, and then with them");

    sso.age();
    sso.answer_with_tokens(true);
    sso.run(OK, &["topics"]);
    assert!(sso.take_forms()[0].contains("refresh_token=second"));
}
