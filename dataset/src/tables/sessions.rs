//! The table `sessions`.

use crate::identities::subject_of;
use crate::names::Label;
use crate::tables::Table;
use crate::writer::{SESSION, Writer};
use messages::{open_epoch_codec, open_session_codec};
use sequencer::log::frame::SequencedFrame;
use sequencer::replica::Replica;
use sequencer::session::table::Session;
use std::collections::BTreeMap;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Status {
    LoggedOn,
    #[default]
    LoggedOff,
    Expired,
}

#[derive(Default)]
pub struct Row {
    session: u32,
    tenant: Option<Label>,
    status: Status,
    logons: i64,
    commands: i64,
    first_logon_ns: Option<i64>,
    last_logon_ns: Option<i64>,
    last_logoff_ns: Option<i64>,
}

impl Row {
    /// Copies the session's state, which is `None` once it has expired. A logoff is recorded at `time_ns`.
    fn update(&mut self, session: Option<&Session>, time_ns: Option<i64>) {
        let status = session.map_or(Status::Expired, |it| if it.open { Status::LoggedOn } else { Status::LoggedOff });
        if self.status == Status::LoggedOn && status != Status::LoggedOn {
            self.last_logoff_ns = time_ns;
        }
        self.status = status;
        if self.tenant.is_none() {
            self.tenant = session.and_then(|session| Label::from_padded(&session.tenant.as_ref()?.label));
        }
    }
}

pub struct Sessions {
    rows: BTreeMap<u32, Row>,
    first_seq: u64,
}

impl Sessions {
    pub fn new(replica: &Replica, first_seq: u64) -> Self {
        let mut rows = BTreeMap::new();
        for (id, session) in replica.sessions().iter() {
            rows.entry(id).or_insert(Row { session: id, ..Row::default() }).update(Some(session), None);
        }
        Self { rows, first_seq }
    }
}

impl Table for Sessions {
    type Row = Row;

    fn apply(&mut self, frame: &SequencedFrame, replica: &Replica, _: &mut Vec<Row>) {
        let (command, time_ns) = (&frame.command, (frame.seq >= self.first_seq).then_some(frame.time_ns));
        let node_template = (command.session == 0).then(|| command.template());
        if node_template == Some(open_epoch_codec::SBE_TEMPLATE_ID) {
            let logged_on = self.rows.values_mut().filter(|row| row.status == Status::LoggedOn);
            logged_on.for_each(|row| row.update(replica.sessions().get(row.session), time_ns));
        }
        let Some(id) = subject_of(command) else { return };
        let session = replica.sessions().get(id);
        if session.is_none() && (time_ns.is_none() || !self.rows.contains_key(&id)) {
            self.rows.remove(&id);
            return;
        }
        let row = self.rows.entry(id).or_insert_with(|| Row { session: id, ..Row::default() });
        row.update(session, time_ns);
        if time_ns.is_some() {
            row.commands += i64::from(node_template.is_none());
            if node_template == Some(open_session_codec::SBE_TEMPLATE_ID) {
                row.logons += 1;
                (row.first_logon_ns, row.last_logon_ns) = (row.first_logon_ns.or(time_ns), time_ns);
            }
        }
    }

    fn finish(&mut self, _: &Replica, rows: &mut Vec<Row>) {
        rows.extend(std::mem::take(&mut self.rows).into_values());
    }

    fn write(out: &mut Writer<Row>) {
        out.session(SESSION, |row| Some(row.session));
        out.label("tenant", |row| row.tenant.as_ref());
        out.text("status", |row| {
            Some(match row.status {
                Status::LoggedOn => "logged_on",
                Status::LoggedOff => "logged_off",
                Status::Expired => "expired",
            })
        });
        out.count("logons", |row| Some(row.logons));
        out.count("commands", |row| Some(row.commands));
        out.time("first_logon_time", |row| row.first_logon_ns);
        out.time("last_logon_time", |row| row.last_logon_ns);
        out.time("last_logoff_time", |row| row.last_logoff_ns);
    }
}
