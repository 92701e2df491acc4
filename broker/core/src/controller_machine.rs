//! The controller as a [`Machine`].
//!
//! Every machine reads the controller's image, so the trait imports `controller`, which therefore cannot implement it.

use std::sync::Arc;

use highwater_protocol::ids::{EntryId, Monotonic};

use crate::controller::image::Image;
use crate::controller::{ControllerMachine, Reply, Request};
use crate::machine::{Append, CorruptSnapshot, Entry, LeaderContext, Machine, Outcome, Token, Until, Wait};

impl Machine for ControllerMachine {
    type Request = Request;
    type Reply = Reply;
    type View = Arc<Image>;

    fn decide(&mut self, at: &LeaderContext<'_>, request: Request, token: Token, out: &mut Outcome<Reply>) {
        let (command, reply) = self.command_for(request, at.wall, at.earliest());
        match command {
            Some(command) => {
                out.append = Some(Append::Command(command));
                out.replies.push((token, Until::Committed(Wait::NewEntry), reply));
            }
            None => out.replies.push((token, Until::Committed(Wait::LastFolded), reply)),
        }
    }

    fn expire(&mut self, _: &LeaderContext<'_>, _: &mut Outcome<Reply>) {}

    fn elected(&mut self, _: &LeaderContext<'_>, _: &mut Outcome<Reply>) {}

    fn deposed(&mut self) {}

    fn deadline(&self) -> Option<Monotonic> {
        None
    }

    fn fold(&mut self, at: EntryId, entry: Entry<'_>) -> Option<Arc<Image>> {
        let Entry::Command(bytes) = entry else { return None };
        self.fold_command(at, bytes);
        Some(self.image())
    }

    fn working_bytes(&self, request: &Request) -> usize {
        request.working_bytes(&self.image())
    }

    fn view(&self) -> Arc<Image> {
        self.image()
    }

    fn save(&self, out: &mut Vec<u8>) {
        self.write_snapshot(out);
    }

    fn load(bytes: &[u8]) -> Result<Self, CorruptSnapshot> {
        Self::read_snapshot(bytes).map_err(|error| CorruptSnapshot { machine: "controller", reason: error.to_string() })
    }
}
