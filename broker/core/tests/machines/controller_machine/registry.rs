//! The schema registry under seeded edits: each travels to the controller, may be repeated, and survives a snapshot.

use highwater_core::controller::registry::{
    Action, Configuration, Definition, Mode, Reference, Registration, Registry, SubjectName, SubjectSettings,
};
use highwater_core::controller::{Request, forward};
use highwater_protocol::random::Random;

use super::{TestController, golden};
use crate::transcript::{Command, Script};

fn subject(random: &mut Random) -> SubjectName {
    SubjectName::new([".", ".shop"][random.index(2)], ["a", "b", "c"][random.index(3)])
}

fn action(registry: &Registry, name: &SubjectName, random: &mut Random) -> Option<Action> {
    let number = i32::try_from(random.below(4)).ok().filter(|number| *number > 0);
    Some(match random.below(8) {
        0 => Action::Delete(registry.subject_deletion(name, random.below(2) == 0).ok()?),
        1 | 2 => Action::Delete(registry.version_deletion(name, number, random.below(2) == 0).ok()?),
        3 => {
            let mode = [None, Some(Mode::Import.into())][random.index(2)];
            let mut settings = SubjectSettings { mode, ..SubjectSettings::default() };
            settings.config.compatibility = number;
            Action::Configure(Configuration { settings, is_forced: true })
        }
        _ => {
            let other = subject(random);
            let target = registry.find(&other, number, false).ok().filter(|_| random.below(3) == 0);
            let references = target.map(|to| Reference { name: "other".to_owned(), target: other.version(to.number) });
            let kind = u8::try_from(random.below(8)).ok()? + if references.is_some() { 100 } else { 0 };
            let (text, references) = (kind.to_string(), references.into_iter().collect());
            let definition = Definition { text, references, guid: vec![kind; 16], ..Definition::default() };
            let id = i32::try_from(random.below(30)).ok().filter(|_| registry.mode(name) == Mode::Import);
            Action::Register(Registration { definition, id, time_ms: 7, ..Registration::default() }.into())
        }
    })
}

fn edited(seed: u64) -> TestController {
    let (mut bench, mut random) = (TestController::new(), Random(seed));
    bench.run(&Command::parse("register 1 highwater.version=1-7"));
    for _ in 0..300 {
        let (image, name) = (bench.image(), subject(&mut random));
        let action = action(&image.registry, &name, &mut random);
        let Some(edit) = action.and_then(|action| image.registry.edit(&name, action, u64::MAX).ok()) else { continue };
        let request = Request::EditRegistry(edit.into());
        let received = forward::decode(&forward::encode(request.clone()), &mut Default::default, &bench.fixed);
        assert_eq!(received.as_ref(), Ok(&request), "seed {seed}");

        let (reply, entries) = (bench.decide(request.clone()), bench.log.len());
        assert!(!reply.contains("InvalidUpdateVersion"), "seed {seed}: {reply}");
        assert_eq!((bench.decide(request), bench.log.len()), (reply, entries), "seed {seed}: a repeat changes nothing");
    }
    assert!(bench.log.len() > 50, "seed {seed}: only {} edits are stored", bench.log.len());
    bench
}

#[test]
fn every_edit_is_stored_once_and_survives_a_snapshot() {
    (2..6).for_each(|seed| drop(edited(seed)));
}

#[test]
fn a_snapshot_of_level_7_is_read() {
    golden::compare(&edited(1), "controller_level_7.snapshot");
}
