//! What each key needs with ACLs on, and the answer that a client gets without it.
//!
//! Both brokers allow everybody everything until there is a first rule. So this comes last.

use std::net::{IpAddr, Ipv4Addr};

use highwater_protocol::acl::Acl;
use highwater_protocol::api::ApiKey;
use highwater_protocol::message::{DescribeAclsRequest, FindCoordinatorRequest, Request};
use highwater_tests::rights::{ANONYMOUS, Ask, Granted, Place, commit, creation, everything, questions};

use super::Scenario;
use crate::normal::OWN;
use crate::side::Side;

/// Sends a question as a client with fewer rights.
struct Client<'a> {
    side: &'a mut Side,
    host: IpAddr,
    /// What the case is called. `None` if the client has all rights that it needs, and must not be denied.
    denied: Option<String>,
}

impl Ask for Client<'_> {
    fn ask<R: Request>(&mut self, request: &R) {
        self.side.become_client(Some(self.host));
        match &self.denied {
            // It prepares the question, whose request needs the same connection.
            _ if R::KEY != self.side.key() => return drop(self.side.setup(request, self.side.version)),
            Some(name) => drop(self.side.case(name, request)),
            None => self.side.permitted(request),
        }
        self.side.become_client(None);
    }
}

/// Kafka has neither this key nor those with higher numbers.
const FIRST_OWN_KEY: ApiKey = ApiKey::DescribeNodes;

pub(super) fn all() -> Vec<Scenario> {
    // In the order of the questions: the last ones delete topics.
    let mut keys: Vec<ApiKey> = Vec::new();
    for question in questions::<Client<'_>>() {
        if question.key < FIRST_OWN_KEY && !keys.contains(&question.key) {
            keys.push(question.key);
        }
    }
    keys.into_iter().map(|key| Scenario { key, name: "rights", run }).collect()
}

fn run(side: &mut Side) {
    let topic = side.make("t", 1, &[]);
    let group = side.name("g");
    let place = |version| Place { version, topic: topic.name.clone(), topic_id: topic.id, group: group.clone() };
    side.until("a group has an offset", |wire| {
        let coordinator = FindCoordinatorRequest { coordinator_keys: vec![group.clone()], ..Default::default() };
        wire.call(&coordinator, 4).expect("answers");
        let committed = wire.call(&commit(&place(9)), 9).expect("answers");
        committed.topics[0].partitions[0].error_code == 0
    });
    let key = side.key();
    for (number, question) in (1..).zip(questions::<Client<'_>>()).filter(|(_, question)| question.key == key) {
        let clients = (1..).zip(question.clients()).map(|(last, granted)| {
            let host = IpAddr::V4(Ipv4Addr::new(127, 3, number, last));
            (host, granted, question.rules(granted, host, OWN))
        });
        let clients: Vec<(IpAddr, Granted, Vec<Acl>)> = clients.collect();
        let mut rules = everything(Ipv4Addr::LOCALHOST.into());
        rules.extend(clients.iter().flat_map(|(_, _, rules)| rules).cloned());
        create(side, &rules);
        for (host, granted, _) in clients {
            let name = match granted {
                Granted::Nothing => "no-rights".to_owned(),
                Granted::AllBut(one) => format!("all-but-{one}"),
                Granted::Needed => "needed".to_owned(),
            };
            let about = if question.about.is_empty() { String::new() } else { format!("{}-", question.about) };
            let denied = question.denial(granted).map(|_| format!("{about}{name}"));
            let place = place(side.version);
            // A list of its own, because a question borrows the side for as long as its list lives.
            let question = &questions::<Client<'_>>()[usize::from(number) - 1];
            (question.ask)(&mut Client { side, host, denied }, &place);
        }
    }
}

/// Creates rules, and waits until they are in force: those for the last one's client and resource show that.
pub(super) fn create(side: &mut Side, rules: &[Acl]) {
    let created = side.setup(&creation(rules), 3);
    assert!(created.results.iter().all(|result| result.error_code == 0), "{created:?}");
    let Some(last) = rules.last() else { return };
    let is_like_last = |rule: &&Acl| (&rule.host, &rule.resource_name) == (&last.host, &last.resource_name);
    let expected = rules.iter().filter(is_like_last).count();
    let any = 1;
    let request = DescribeAclsRequest {
        resource_type_filter: any,
        pattern_type_filter: any,
        principal_filter: Some(ANONYMOUS.to_owned()),
        host_filter: Some(last.host.clone()),
        operation: any,
        permission_type: any,
        resource_name_filter: Some(last.resource_name.clone()),
    };
    side.until("the rules are there", |wire| {
        let found = wire.call(&request, 3).expect("answers");
        found.resources.iter().map(|resource| resource.acls.len()).sum::<usize>() >= expected
    });
}
