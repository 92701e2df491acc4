//! Daily life with single sign-on: sessions, names, groups, and the review of rights.

use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::sync::mpsc;

use highwater_tests::caller::Caller;
use highwater_tests::command::{CommandOutput, DEADLINE, ERROR, OK, exit_code, finish, spawn_with};
use highwater_tests::http_server::{self, Response};
use highwater_tests::login_node::LoginNode;
use highwater_tests::sign_on::{PERSON, SignOnProvider, agree, log_in_to_console};
use highwater_tests::wait;
use serde_json::json;
use tempfile::TempDir;

/// A node with ACLs, its provider, and the home of a person.
struct SignOnNode {
    provider: SignOnProvider,
    node: LoginNode,
    home: TempDir,
}

impl SignOnNode {
    fn start(more: &[(&str, &str)]) -> Self {
        let provider = SignOnProvider::start();
        let mut settings = provider.settings();
        settings.push(("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"));
        settings.push(("super.users", "User:ANONYMOUS"));
        settings.extend(more);
        let node = LoginNode::start(&settings);
        Self { provider, node, home: tempfile::tempdir().expect("a folder") }
    }

    fn spawn(&self, command: &str, variables: &[(&str, &str)]) -> std::process::Child {
        let bootstrap = self.node.process.kafka().to_string();
        let usual =
            [("HIGHWATER_BOOTSTRAP", &*bootstrap), ("XDG_CONFIG_HOME", self.home.path().to_str().expect("text"))];
        spawn_with(&command.split(' ').collect::<Vec<_>>(), &[&usual[..], variables].concat())
    }

    #[track_caller]
    fn run(&self, code: i32, command: &str, variables: &[(&str, &str)]) -> CommandOutput {
        let done = finish(self.spawn(command, variables), b"record\n");
        assert_eq!(done.code, code, "{command}: {}", done.stderr);
        done
    }

    #[track_caller]
    fn as_admin(&self, command: &str) -> CommandOutput {
        self.run(OK, &format!("{command} -b {}", self.node.address("INSIDE")), &[])
    }

    fn console(&self) -> Caller {
        log_in_to_console(&Caller::new(self.node.process.http()))
    }

    /// Runs `highwater login`, and plays the browser.
    fn log_in(&self) {
        let mut login = self.spawn(&format!("login http://{} --callback-port 0", self.node.process.http()), &[]);
        let mut lines = BufReader::new(login.stderr.take().expect("a pipe")).lines().map(|line| line.expect("text"));
        let query = agree(lines.next().expect("an address").split(' ').nth(1).expect("an address"));
        let browser = browser_for(&lines.next().expect("a redirect URI"));
        assert_eq!(browser.get("/callback?code=a&state=of-another-site").status, 404);
        assert_eq!(browser.get(&format!("/callback?{query}")).status, 200);
        assert_eq!(exit_code(&mut login), OK, "{:?}", lines.collect::<Vec<_>>());
    }
}

/// Takes the line in which `highwater login` names its redirect URI.
fn browser_for(line: &str) -> Caller {
    let port = line.rsplit(':').next().and_then(|rest| rest.strip_suffix("/callback")).expect("a port");
    Caller::new(format!("127.0.0.1:{port}").parse().expect("an address"))
}

/// The console logged people out with their first token, which lasts five minutes at Keycloak.
#[test]
fn a_session_outlives_its_tokens_and_ends_with_its_user() {
    let company = SignOnNode::start(&[("sso.renewal.ms", "1000")]);
    let browser = company.console();
    company.provider.state().groups = vec!["audit"];
    // The provider would end the login if two of these requests renewed it.
    let groups_of_four_tabs = || {
        let tabs = [(); 4].map(|()| browser.begin("GET", "/v1/session"));
        tabs.map(|tab| tab.answer().json(200)["token_groups"].clone())
    };
    wait::until("the session has the new groups", DEADLINE, || groups_of_four_tabs()[3] == json!(["audit"]));

    company.provider.state().is_down = true;
    wait::until("a renewal fails", DEADLINE, || browser.get("/v1/session").status >= 500);
    company.provider.state().is_down = false;
    assert_eq!(browser.get("/v1/session").json(200)["user"], PERSON);

    company.provider.state().has_ended = true;
    wait::until("the session ends", DEADLINE, || browser.get("/v1/session").status == 401);
    company.provider.state().has_ended = false;
    assert_eq!(browser.get("/v1/session").status, 401);
}

/// A renewal without an ID token kept the old groups for 12 hours, and one failure of UserInfo took them all away.
#[test]
fn a_renewal_has_the_current_groups_or_fails() {
    let company = SignOnNode::start(&[("sso.renewal.ms", "1000")]);
    let browser = company.console();
    company.provider.state().is_user_info_busy = true;
    wait::until("a renewal fails", DEADLINE, || {
        let answer = browser.get("/v1/session");
        let has_failed = answer.status >= 500;
        assert!(has_failed || answer.json(200)["token_groups"] == json!(["shop"]));
        has_failed
    });

    let mut state = company.provider.state();
    (state.is_user_info_busy, state.renews_id_tokens, state.groups) = (false, false, vec!["audit"]);
    drop(state);
    assert_eq!(browser.get("/v1/session").json(200)["token_groups"], json!(["audit"]));
}

/// Entra ID rejects a renewal without scopes if one of them names an API, and every session ended at its first renewal.
#[test]
fn a_renewal_names_its_scopes_if_the_provider_needs_them() {
    let company = SignOnNode::start(&[("sso.renewal.ms", "1000"), ("sso.scopes", "api://highwater/kafka")]);
    company.provider.state().needs_scopes = true;
    let browser = company.console();
    company.provider.state().groups = vec!["audit"];
    wait::until("the session is renewed", DEADLINE, || {
        browser.get("/v1/session").json(200)["token_groups"] == json!(["audit"])
    });
}

/// Dex keeps one refresh token for each user, so a login in a second browser ended the session of the first.
#[test]
fn two_browsers_stay_logged_in_at_dex_until_it_ends_the_newer_session() {
    let company = SignOnNode::start(&[("sso.renewal.ms", "1000")]);
    company.provider.state().is_dex = true;
    let first = company.console();
    company.provider.state().groups = vec!["audit"];
    let second = company.console();
    let groups_of = |browser: &Caller| browser.get("/v1/session").json(200)["token_groups"].clone();
    wait::until("the first session is past its renewal", DEADLINE, || groups_of(&first) == json!(["audit"]));

    let third = company.console();
    company.provider.state().groups = vec!["ops"];
    wait::until("the newest session is renewed", DEADLINE, || groups_of(&third) == json!(["ops"]));
    assert_eq!([&first, &second].map(groups_of), [json!(["audit"]), json!(["ops"])]);

    company.provider.state().has_ended = true;
    wait::until("the newest session ends", DEADLINE, || third.get("/v1/session").status == 401);
    for browser in [first, second] {
        wait::until("an older session ends", DEADLINE, || browser.get("/v1/session").status == 401);
    }
}

#[test]
fn a_logout_in_a_second_browser_leaves_the_first_logged_in_at_dex() {
    let company = SignOnNode::start(&[("sso.renewal.ms", "1000")]);
    company.provider.state().is_dex = true;
    company.provider.state().has_dex_endpoints = true;
    let first = company.console();
    let second = company.console();
    let issued = company.provider.state().issued;
    wait::until("both sessions are past the time of their renewal", DEADLINE, || {
        second.get("/v1/session").json(200);
        company.provider.state().issued > issued
    });

    let csrf = second.get("/v1/session").json(200)["csrf"].clone();
    second.with("x-csrf-token", csrf.as_str().expect("text")).begin("DELETE", "/v1/session").answer();
    assert_eq!(second.get("/v1/session").status, 401);
    assert_eq!(first.get("/v1/session").json(200)["user"], PERSON);
}

/// Okta's access rules reject the scope for refresh tokens in words of their own, and logins that had worked failed.
#[test]
fn a_login_begins_again_without_a_rejected_scope() {
    let company = SignOnNode::start(&[("sso.prompt", "consent")]);
    let mut login = company.spawn(&format!("login http://{} --callback-port 0", company.node.process.http()), &[]);
    let mut lines = BufReader::new(login.stderr.take().expect("a pipe")).lines().map(|line| line.expect("text"));
    let address = lines.next().expect("an address");
    assert!(address.contains("offline_access") && address.contains("prompt=consent"), "{address}");

    let query = agree(address.split(' ').nth(1).expect("an address"));
    let rejection = "error=access_denied&error_description=Policy+evaluation+failed+for+this+request";
    browser_for(&lines.next().expect("a redirect URI")).get(&format!("/callback?{query}&{rejection}"));
    let again = lines.find(|line| line.starts_with("open ")).expect("another address");
    assert!(!again.contains("offline_access"), "{again}");
    login.kill().expect("ends");
    login.wait().expect("has ended");
}

#[test]
fn an_administrator_ends_sessions_by_the_name_for_display() {
    let company = SignOnNode::start(&[]);
    let browsers = [company.console(), company.console()];
    assert_eq!(browsers[0].get("/v1/session").json(200)["name"], "annika");
    let token = company.provider.service_token();
    assert!(company.run(ERROR, "user logout annika", &[("HIGHWATER_TOKEN", &token)]).stderr.contains("orders may not"));

    let ended = company.as_admin("user logout Annika --json").objects().remove(0);
    assert_eq!((&ended["users"], &ended["sessions"]), (&json!([PERSON]), &json!(2)));
    assert_eq!(browsers.map(|browser| browser.get("/v1/session").status), [401, 401]);
}

/// Without a device flow there was no login. Groups at UserInfo gave no rights, and a renewal without scopes no ID token.
#[test]
fn a_command_logs_in_with_a_browser_and_has_its_groups_and_its_name() {
    let company = SignOnNode::start(&[]);
    assert!(company.run(ERROR, "topics", &[]).stderr.contains("run `highwater login`"));
    company.as_admin("user-group add sales Group:sso:shop");
    company.as_admin("acl allow Group:sales all topic:shop.*");
    company.as_admin("acl allow bob all topic:other");
    company.provider.state().seconds = 4;
    company.log_in();
    company.provider.state().seconds = 600;
    wait::until("the login is renewed", DEADLINE, || {
        company.run(OK, "topics", &[]);
        company.provider.state().issued > 1
    });

    let own = company.run(OK, "whoami --json", &[]).objects().remove(0);
    assert_eq!((&own["name"], &own["has_all_groups"]), (&json!("annika"), &json!(true)));
    assert_eq!(own["groups"], json!(["Group:sales", "Group:sso:shop"]));
    assert_eq!(own["acls"].as_array().map(Vec::len), Some(1));
    company.run(OK, "topic create shop.orders", &[]);
    assert!(company.node.process.wait_for_log("annika", DEADLINE).is_some(), "the audit log has the name");
    assert!(company.run(ERROR, "topic create other", &[]).stderr.contains(&format!("acl why {PERSON} create")));

    let listed = company.as_admin(&format!("acl list --of {PERSON}"));
    assert!(!listed.text().contains("sales") && listed.stderr.contains("--token-group"), "{}", listed.stderr);
    assert!(company.as_admin(&format!("acl list --of {PERSON} --token-group shop")).text().contains("Group:sales"));
    company.as_admin("user-group add sales bob");
    assert_eq!(company.as_admin("acl list --of bob --json").objects().len(), 2);
}

/// A DENY for a group of people stopped all services, without a word.
#[test]
fn a_deny_that_reaches_tokens_without_groups_warns() {
    let company = SignOnNode::start(&[]);
    let warns = |command| company.as_admin(command).stderr.contains("no claim of groups");
    assert!(warns("acl deny Group:sso:contractors all topic:pay.*"));
    assert!(!warns("acl deny Group:guests all topic:pay.*"));
    assert!(!warns("user-group add guests bob"));
    assert!(warns("user-group add guests Group:sso:visitors"));
    assert!(warns("acl deny Group:guests all topic:hr.*"));

    let token = company.provider.service_token();
    let own = company.run(OK, "whoami", &[("HIGHWATER_TOKEN", &token)]);
    assert!(own.text().contains("no complete list of groups") && own.text().contains("topic:hr.*"), "{}", own.text());
}

/// Neither the node nor the command followed a proxy. `tests/bucket/locked` has a real one.
#[test]
fn the_provider_is_asked_through_the_proxy() {
    let (sender, requests) = mpsc::channel();
    let proxy =
        http_server::serve(TcpListener::bind("127.0.0.1:0").expect("a free port"), None, move |mut connection| {
            let request = connection.read_request()?;
            drop(sender.send((request.line, request.headers.get("proxy-authorization").cloned())));
            connection.send(&Response::new(403, ""))
        });
    let url = format!("http://ann:hush@{proxy}");
    let company =
        SignOnNode::start(&[("sasl.oauthbearer.expected.issuer", "https://id.invalid"), ("https.proxy", &url)]);

    let of_node = Caller::new(company.node.process.http()).get("/console/sso/login");
    let status = of_node.status;
    let of_node = String::from_utf8(of_node.bytes(status)).expect("text");
    let variables = [("https_proxy", url.as_str()), ("no_proxy", "other.invalid")];
    let of_command = company.run(ERROR, &format!("login http://{}", company.node.process.http()), &variables).stderr;
    for error in [of_node, of_command] {
        assert!(
            error.contains(&format!("proxy http://{proxy}: it answered 403")) && !error.contains("hush"),
            "{error}"
        );
        let expected = ("CONNECT id.invalid:443 HTTP/1.1".to_owned(), Some("Basic YW5uOmh1c2g=".to_owned()));
        assert_eq!(requests.recv_timeout(DEADLINE), Ok(expected));
    }
}
