//! The table of services: who may log which record, and which outputs count.

use crate::gateways::origin;
use crate::harness::{CONNECTION, TestSequencer, body, command, new_order};
use crate::publish::reply;
use crate::snapshots::assert_snapshots_match_replay;
use engine::event::Event;
use engine::event::RejectReason::{
    self, Killed, Malformed, NotAllowed, OutputNotAllowed, ServiceConflict, TooManyServices, TopicReserved,
    UnknownInstrument,
};
use engine::message;
use messages::boolean::Boolean;
use messages::durability::Durability::Fsync;
use messages::risk_scope::RiskScope;
use messages::roles::Roles;
use messages::service_action::ServiceAction::{self, Admit, HandOver, Rename, Retire, Skip};
use sequencer::ingress::intake::{Attached, Claim, Verdict};
use sequencer::limits::RESERVED_TOPICS_MAX;
use sequencer::replica::Replica;
use sequencer::replica::services::{Service, StoredState};
use sequencer::session::users::{ALL_ROLES, User};

const PUBLISH: Roles = Roles(1 << 4);
const USER: [u8; 16] = *b"sixteen-letters.";

struct Venue {
    node: TestSequencer,
    instances: u64,
}

struct Logon(Attached, u64);

/// An error of `None` is a command that was not executed.
type Response = Result<(), Option<RejectReason>>;

fn padded(text: &str) -> [u8; 64] {
    std::array::from_fn(|index| text.as_bytes().get(index).copied().unwrap_or(0))
}

impl Venue {
    fn new() -> Self {
        Self { node: TestSequencer::new(Fsync), instances: 0 }
    }

    fn log_on(&mut self, name: &str, roles: Roles) -> Logon {
        self.instances += 1;
        let (user, name) = (User { name: USER, roles }, Some(padded(name)));
        let claim = Claim { user, name, instance: self.instances, ..Claim::default() };
        let logon = self.node.sequencer.open_session(claim, CONNECTION).expect("a logon");
        self.node.advance_and_settle();
        Logon(logon, self.node.replayed().sessions().get(logon.session).expect("its session").next_number)
    }

    fn send(&mut self, logon: &mut Logon, body: &[u8]) -> Response {
        assert_eq!(self.node.send(&command(logon.0, logon.1, body)), Verdict::Stamp);
        logon.1 += 1;
        let stamped = self.seq();
        self.node.advance_and_settle();
        match &self.node.executed.0.iter().rfind(|(seq, ..)| *seq == stamped).expect("its frame").2[..] {
            [] => Err(None),
            [Event::Rejected(rejected)] => Err(Some(rejected.reason)),
            _ => Ok(()),
        }
    }

    fn seq(&self) -> u64 {
        self.node.sequencer.positions().stamped
    }

    fn service(&self) -> Service {
        self.node.replayed().services().iter().next().expect("an entry").1.clone()
    }
}

fn record(fields: Vec<u8>, trailer: &[u8]) -> Vec<u8> {
    reply(0, 0, b"", &[&fields, trailer].concat())
}

fn started(version: u32, seq: u64, outputs: u64, reserved: &str) -> Vec<u8> {
    let write = |body: &mut [u8]| {
        message!(service_started_codec::ServiceStartedEncoder, body, |it| {
            it.logic_version(version).seq(seq).outputs(outputs).from_seq(1).holder(&padded("host"))
        })
    };
    record(body(write), reserved.as_bytes())
}

fn settled(seq: u64, last_input: u64) -> Vec<u8> {
    let write = |body: &mut [u8]| {
        message!(service_settled_codec::ServiceSettledEncoder, body, |it| it.seq(seq).last_input(last_input))
    };
    record(body(write), b"")
}

fn state(seq: u64, before: u64, left: u64) -> Vec<u8> {
    let write = |body: &mut [u8]| {
        message!(service_state_codec::ServiceStateEncoder, body, |it| it.seq(seq).bytes_before(before).bytes_left(left))
    };
    record(body(write), b"part")
}

fn manage(action: ServiceAction, name: &str, new_name: &str, number: u32) -> Vec<u8> {
    let mut fields = vec![0; 256];
    let length = message!(manage_service_codec::ManageServiceEncoder, fields, |it| {
        it.action(action).user(&USER).name(&padded(name)).new_name(&padded(new_name));
        it.logic_version(number).seq(number.into())
    });
    fields.truncate(length);
    record(fields, b"")
}

fn output(number: u64, command: &[u8]) -> Vec<u8> {
    let (root, rest) = command.split_at(8 + usize::from(command[0]));
    [root, &origin(Some(number + 1), [0; 16], 0), rest].concat()
}

fn message(number: u64) -> Vec<u8> {
    output(number, &reply(0, 0, b"out", b""))
}

#[test]
fn a_higher_version_starts_after_the_last_input_and_fences_the_others() {
    let mut venue = Venue::new();
    let old = &mut venue.log_on("service:s", PUBLISH);
    assert_eq!(venue.send(old, &settled(1, 1)), Err(Some(ServiceConflict)));
    assert_eq!([started(1, 0, 0, ""), message(1), settled(3, 2)].map(|it| venue.send(old, &it)), [Ok(()); 3]);

    let new = &mut venue.log_on("service:s", PUBLISH);
    assert_eq!(venue.send(new, &message(2)), Ok(()), "a copy of an earlier release logs no start");
    for refused in [started(2, 1, 2, ""), started(2, 2, 1, ""), started(2, 99, 2, ""), settled(4, 4)] {
        assert_eq!(venue.send(new, &refused), Err(Some(ServiceConflict)));
    }
    assert_eq!([started(2, 2, 2, ""), message(3)].map(|it| venue.send(new, &it)), [Ok(()); 2]);

    let old = &mut venue.log_on("service:s", PUBLISH);
    assert_eq!(venue.send(old, &started(1, 0, 3, "")), Err(Some(ServiceConflict)));
    assert_eq!(venue.send(old, &message(4)), Err(None));
    assert_eq!((venue.service().version, venue.service().version_seq), (2, 2));
}

#[test]
fn only_a_whole_and_settled_snapshot_is_stored() {
    let mut venue = Venue::new();
    let holder = &mut venue.log_on("service:s", ALL_ROLES);
    assert_eq!([started(1, 0, 0, "a\0b\0"), settled(3, 0)].map(|it| venue.send(holder, &it)), [Ok(()); 2]);
    assert_eq!([state(4, 0, 0), state(3, 4, 0)].map(|it| venue.send(holder, &it)), [Err(Some(ServiceConflict)); 2]);
    let first_part = venue.seq() + 1;
    assert_eq!(venue.send(holder, &state(3, 0, 4)), Ok(()));
    assert_eq!(venue.service().state, StoredState::default());
    assert_eq!(venue.send(holder, &state(3, 4, 0)), Ok(()));
    assert_eq!(venue.service().state, StoredState { seq: 3, first_part, bytes: 8 });
    assert_eq!(venue.send(holder, &state(2, 0, 0)), Err(Some(ServiceConflict)));
    assert_eq!(venue.send(holder, &record(vec![1; 9], b"")), Err(Some(Malformed)));

    let replica = venue.node.replayed();
    assert_eq!(Replica::load(&replica.save(&[0; 16]), &[0; 16]).expect("it loads").services(), replica.services());
    assert_snapshots_match_replay(&venue.node.log);
}

#[test]
fn an_output_without_the_right_keeps_its_number_unless_a_kill_switch_discards_it() {
    let mut venue = Venue::new();
    let holder = &mut venue.log_on("service:s", PUBLISH);
    assert_eq!(venue.send(holder, &started(1, 0, 0, "")), Ok(()));
    assert_eq!(venue.send(holder, &output(1, &new_order(1))), Err(Some(OutputNotAllowed)));
    assert_eq!(venue.send(holder, &message(2)), Err(None));

    let holder = &mut venue.log_on("service:s", ALL_ROLES);
    assert_eq!(venue.send(holder, &output(1, &new_order(1))), Err(Some(UnknownInstrument)));
    assert_eq!(venue.send(holder, &message(2)), Ok(()), "the engine's reject is a result");

    let kill = body(|body| {
        message!(set_kill_switch_codec::SetKillSwitchEncoder, body, |it| {
            it.scope(RiskScope::Session).id(holder.0.session).engaged(Boolean::True)
        })
    });
    assert_eq!(venue.send(holder, &kill), Ok(()));
    let holder = &mut venue.log_on("service:s", PUBLISH);
    assert_eq!(venue.send(holder, &output(3, &new_order(2))), Err(Some(NotAllowed)));
    assert_eq!(venue.send(holder, &message(4)), Err(Some(Killed)));
}

#[test]
fn only_its_service_replies_on_a_reserved_topic_until_that_is_retired() {
    let mut venue = Venue::new();
    let [holder, rival, desk] = &mut ["service:s", "service:t", "desk"].map(|name| venue.log_on(name, ALL_ROLES));
    let (to_desk, to_holder) = (reply(1, desk.0.session, b"add", b""), reply(1, holder.0.session, b"add", b""));
    assert_eq!([started(1, 0, 0, "add\0"), output(1, &to_desk)].map(|it| venue.send(holder, &it)), [Ok(()); 2]);
    assert_eq!(venue.send(desk, &to_desk), Err(Some(TopicReserved)));
    assert_eq!([to_holder, reply(0, 0, b"add", b"")].map(|it| venue.send(desk, &it)), [Ok(()); 2]);
    assert_eq!(venue.send(rival, &started(1, 0, 0, "add\0")), Err(Some(TopicReserved)));
    assert_eq!(venue.send(rival, &started(1, 0, 0, "")), Ok(()));
    assert_eq!(venue.send(rival, &output(1, &to_desk)), Err(Some(OutputNotAllowed)));

    assert_eq!(venue.send(desk, &manage(Retire, "s", "", 0)), Ok(()));
    assert_eq!(venue.send(rival, &output(1, &to_desk)), Ok(()));
    assert_eq!(venue.send(holder, &message(2)), Err(None));
    assert_eq!(venue.send(holder, &started(1, 0, 1, "")), Err(Some(ServiceConflict)));
}

#[test]
fn an_operator_skips_only_the_logged_failure_and_renames_only_to_an_unused_name() {
    let mut venue = Venue::new();
    let [holder, other, desk] = &mut ["service:s", "service:t", "desk"].map(|name| venue.log_on(name, PUBLISH));
    let failure = body(|body| message!(service_failure_codec::ServiceFailureEncoder, body, |it| it.seq(7)));
    assert_eq!([started(1, 0, 0, ""), record(failure, b"oops")].map(|it| venue.send(holder, &it)), [Ok(()); 2]);
    assert_eq!(venue.send(other, &message(1)), Ok(()));
    for action in [Skip, Retire, Admit, Rename] {
        assert_eq!(venue.send(desk, &manage(action, "s", "u", 7)), Err(Some(NotAllowed)));
    }
    assert_eq!([1, 2].map(|it| venue.send(desk, &manage(HandOver, "s", "", it))), [Err(Some(ServiceConflict)), Ok(())]);

    let operator = &mut venue.log_on("operator", ALL_ROLES);
    for refused in [manage(Skip, "s", "", 8), manage(Rename, "s", "t", 0), manage(Retire, "absent", "", 0)] {
        assert_eq!(venue.send(operator, &refused), Err(Some(ServiceConflict)));
    }
    assert_eq!(
        [manage(Skip, "s", "", 7), manage(Rename, "s", "u", 0)].map(|it| venue.send(operator, &it)),
        [Ok(()); 2]
    );
    assert_eq!((venue.service().skips, venue.service().failure), (vec![(7, 0)], None));
    let namesake = &mut venue.log_on("service:u", PUBLISH);
    assert_eq!(venue.send(namesake, &started(1, 0, 0, "")), Err(Some(ServiceConflict)));
    assert_snapshots_match_replay(&venue.node.log);
}

#[test]
fn once_a_topic_is_reserved_a_service_gets_no_reply_on_a_topic_that_it_has_not_used() {
    let mut venue = Venue::new();
    let [asker, desk] = &mut ["service:s", "desk"].map(|name| venue.log_on(name, PUBLISH));
    assert_eq!([started(1, 0, 0, ""), message(1)].map(|it| venue.send(asker, &it)), [Ok(()); 2]);
    let [on_topic, off_topic] = [&b"out"[..], b"chat"].map(|topic| reply(1, asker.0.session, topic, b""));
    assert_eq!(venue.send(desk, &off_topic), Ok(()), "as in release 0.4.0");

    let owner = &mut venue.log_on("service:t", PUBLISH);
    assert_eq!(venue.send(owner, &started(1, 0, 0, "add\0")), Err(Some(NotAllowed)), "it could stop other services");
    let owner = &mut venue.log_on("service:t", ALL_ROLES);
    assert_eq!(venue.send(owner, &started(1, 0, 0, "add\0")), Ok(()));
    assert_eq!([on_topic, off_topic].map(|it| venue.send(desk, &it)), [Ok(()), Err(Some(TopicReserved))]);
}

#[test]
fn a_copy_of_an_earlier_release_may_not_send_once_sets_were_rebuilt() {
    let mut venue = Venue::new();
    let holder = &mut venue.log_on("service:s", PUBLISH);
    let has_sets =
        body(|body| message!(service_settled_codec::ServiceSettledEncoder, body, |it| it.has_sets(Boolean::True)));
    assert_eq!([started(1, 0, 0, ""), record(has_sets, b"")].map(|it| venue.send(holder, &it)), [Ok(()); 2]);
    let old = &mut venue.log_on("service:s", PUBLISH);
    assert_eq!(venue.send(old, &message(1)), Err(None));
}

#[test]
fn a_service_reserves_a_limited_number_of_topics() {
    let topics = |count| (0..count).map(|index| format!("{index}\0")).collect::<Vec<_>>().concat();
    let mut venue = Venue::new();
    let holder = &mut venue.log_on("service:s", ALL_ROLES);
    assert_eq!(venue.send(holder, &started(1, 0, 0, &topics(RESERVED_TOPICS_MAX + 1))), Err(Some(TooManyServices)));
    assert_eq!(venue.send(holder, &started(1, 0, 0, &topics(RESERVED_TOPICS_MAX))), Ok(()));
}
