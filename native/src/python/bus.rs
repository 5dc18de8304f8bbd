//! `seriatim._core.bus`: encodes users' messages, and extracts them and the outputs of services from recorded events.

use super::buffer::{Buffer, slice_bytes};
use super::error::exception;
use super::replica::ReplicaHandle;
use engine::UserName;
use engine::rows::EventRow;
use messages::origin_codec;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyList, PyString, PyTuple, PyType};
use recorder::attribution::session_owners;
use recorder::excerpt::{Excerpt, is_service_of};
use recorder::{replies, service_commands};
use sequencer::client::reply::Reply;
use sequencer::event_log::selection::Selection;
use sequencer::event_log::session_commands::{BusCommand, bus_commands};
use sequencer::log::frame::{MESSAGE_HEADER_BYTES, MessageHeader, aligned};
use sequencer::log::publish::{InvalidMessage, Publish, RESEND_REASONS, check_topic};
use std::collections::{BTreeMap, BTreeSet};

pub fn invalid_message(error: InvalidMessage) -> PyErr {
    PyValueError::new_err(error.to_string())
}

fn missing_sender() -> PyErr {
    exception("SeriatimError", ("the event log lacks the sender of a message; record it again, in a new directory",))
}

/// Returns a command with `origin`, which may be empty, in the place of its own `Origin`.
fn with_origin<'py>(py: Python<'py>, body: &[u8], origin: &[u8]) -> PyResult<Bound<'py, PyBytes>> {
    let root = MessageHeader::read(body).and_then(|it| body.get(..MESSAGE_HEADER_BYTES + usize::from(it.block_length)));
    let parts =
        [root.ok_or_else(|| PyValueError::new_err("the command is incomplete"))?, origin, engine::after_origin(body)];
    PyBytes::new_with(py, parts.iter().map(|part| part.len()).sum(), |mut out| {
        parts.iter().try_for_each(|part| Ok(std::io::Write::write_all(&mut out, part)?))
    })
}

fn padded(reply: &Reply) -> Vec<u8> {
    let mut frame = vec![0; aligned(reply.encoded_bytes())];
    reply.write(&mut frame);
    frame
}

#[pyclass(frozen, name = "Selection", module = "seriatim._core.bus")]
pub struct SelectionHandle(pub Selection);

#[pymethods]
impl SelectionHandle {
    #[new]
    fn new(topics: Option<Vec<String>>, recipient: u32) -> PyResult<Self> {
        topics.iter().flatten().try_for_each(|topic| check_topic(topic)).map_err(invalid_message)?;
        Ok(Self(Selection { topics: topics.map(FromIterator::from_iter), recipient }))
    }

    fn messages<'py>(
        &self,
        rows: Buffer<'_, EventRow>,
        commands: &[u8],
        attribution: &[u8],
        message_type: &Bound<'py, PyType>,
    ) -> PyResult<Bound<'py, PyList>> {
        let py = message_type.py();
        let owners = session_owners(attribution).ok_or_else(missing_sender)?;
        let (new, selected) = (py.get_type::<PyTuple>().getattr("__new__")?, PyList::empty(py));
        let mut texts = BTreeMap::new();
        for command @ BusCommand { row, sender, .. } in bus_commands(commands, &rows) {
            let Some(Publish { topic, payload, reply_to, .. }) = self.0.select(&command) else { continue };
            let (user, _) = *owners.get(&sender).ok_or_else(missing_sender)?;
            let [topic, user] =
                [topic, user].map(|it| texts.entry(it).or_insert_with(|| PyString::new(py, it)).clone());
            let fields = (row.seq, row.time_ns, topic, PyBytes::new(py, payload), sender, user, reply_to);
            selected.append(new.call1((message_type, fields))?)?;
        }
        Ok(selected)
    }
}

#[pymodule(submodule)]
pub mod bus {
    use super::*;

    #[pymodule_export]
    use super::SelectionHandle;
    #[pymodule_export]
    const FAILURE_CHARS_MAX: usize = sequencer::limits::FAILURE_CHARS_MAX;
    #[pymodule_export]
    const LOOKUPS_MAX: usize = sequencer::client::reply::LOOKUPS_MAX;
    #[pymodule_export]
    const PAYLOAD_BYTES_MAX: usize = sequencer::limits::PAYLOAD_BYTES_MAX;
    #[pymodule_export]
    const RESEND_REASONS: (u8, u8, u8) = {
        let [rate_exceeded, user_disabled, not_allowed] = super::RESEND_REASONS;
        (rate_exceeded as u8, user_disabled as u8, not_allowed as u8)
    };
    #[pymodule_export]
    const SERVICES_LOGIC_VERSION: u32 = engine::logic::SERVICES;
    #[pymodule_export]
    const SERVICE_PREFIX: &str = sequencer::session::names::SERVICE_PREFIX;
    #[pymodule_export]
    const TOPIC_GRANTS_MAX: usize = sequencer::limits::TOPIC_GRANTS_MAX;

    #[pyfunction]
    fn covers(entries: BTreeSet<String>, topic: &str) -> bool {
        sequencer::session::topic_grants::covers(&entries, topic)
    }

    #[pyfunction]
    fn encode<'py>(
        py: Python<'py>,
        topic: &str,
        payload: &[u8],
        reply_to: u64,
        recipient: u32,
    ) -> PyResult<Bound<'py, PyBytes>> {
        let message = Publish { topic, payload, reply_to, recipient };
        message.check().map_err(invalid_message)?;
        PyBytes::new_with(py, message.encoded_bytes(), |body| {
            message.write(body);
            Ok(())
        })
    }

    #[pyfunction]
    fn encode_probe<'py>(py: Python<'py>, payload: &[u8]) -> PyResult<Bound<'py, PyBytes>> {
        let probe = Publish { payload, ..Publish::default() };
        if !probe.is_probe() {
            return Err(invalid_message(InvalidMessage::Payload(payload.len())));
        }
        PyBytes::new_with(py, probe.encoded_bytes(), |body| {
            probe.write(body);
            Ok(())
        })
    }

    #[pyfunction]
    fn probes<'py>(
        py: Python<'py>,
        rows: Buffer<'_, EventRow>,
        commands: &[u8],
    ) -> Vec<(u64, i64, u32, Bound<'py, PyBytes>)> {
        let probes = bus_commands(commands, &rows).filter_map(|command| {
            let probe = command.acknowledged_message().filter(Publish::is_probe)?;
            Some((command.row.seq, command.row.time_ns, command.sender, PyBytes::new(py, probe.payload)))
        });
        probes.collect()
    }

    #[pyfunction]
    fn own_commands(rows: Buffer<'_, EventRow>, commands: &[u8], session: u32) -> Vec<(u64, i64, bool, Option<bool>)> {
        let described = service_commands::own_commands(commands, &rows, session).map(|command| {
            let service_commands::Effect { is_trigger, is_denied } = service_commands::effect_of(&command);
            (command.row.seq, command.row.time_ns, is_trigger, is_denied)
        });
        described.collect()
    }

    #[pyfunction]
    fn service_sessions(attribution: &[u8]) -> PyResult<Vec<(u32, String, String)>> {
        let owners = session_owners(attribution).ok_or_else(missing_sender)?.into_iter();
        let named = owners.filter_map(|(id, (user, name))| Some((id, user, name.strip_prefix(SERVICE_PREFIX)?)));
        Ok(named.map(|(id, user, name)| (id, user.to_owned(), name.to_owned())).collect())
    }

    #[pyfunction]
    fn excerpt<'py>(
        py: Python<'py>,
        selection: Option<&SelectionHandle>,
        rows: Buffer<'_, EventRow>,
        commands: &[u8],
        attribution: &[u8],
    ) -> [Bound<'py, PyBytes>; 3] {
        let mut excerpt = Excerpt::default();
        excerpt.fill(selection.map(|handle| &handle.0), &rows, commands, attribution);
        [slice_bytes(&excerpt.rows), &excerpt.commands, &excerpt.attribution].map(|part| PyBytes::new(py, part))
    }

    #[pyfunction]
    fn private_excerpt<'py>(
        py: Python<'py>,
        selection: &SelectionHandle,
        user: UserName,
        replica: &ReplicaHandle,
        rows: Buffer<'_, EventRow>,
        commands: &[u8],
        attribution: &[u8],
    ) -> PyResult<[Bound<'py, PyBytes>; 3]> {
        let replies = bus_commands(commands, &rows).filter_map(|command| command.acknowledged_message());
        let mut own = BTreeSet::from_iter(replies.map(|it| it.recipient).filter(|session| *session != 0));
        if selection.0.recipient == 0 && !own.is_empty() {
            replica.read(py, |replica| own.retain(|session| is_service_of(replica, &user, *session)))?;
        }
        let mut excerpt = Excerpt::default();
        excerpt.fill_private(&selection.0, &user, (&rows, commands, attribution), |session| own.contains(&session));
        Ok([slice_bytes(&excerpt.rows), &excerpt.commands, &excerpt.attribution].map(|part| PyBytes::new(py, part)))
    }

    #[pyfunction]
    fn omit_messages<'py>(
        py: Python<'py>,
        selection: &SelectionHandle,
        rows: Buffer<'_, EventRow>,
        commands: &[u8],
    ) -> [Bound<'py, PyBytes>; 2] {
        let mut excerpt = Excerpt::default();
        excerpt.fill_with_events(&selection.0, &rows, commands);
        [slice_bytes(&excerpt.rows), &excerpt.commands].map(|part| PyBytes::new(py, part))
    }

    #[pyfunction]
    fn first_replies(
        requests: BTreeSet<(u64, u32)>,
        topics: Option<BTreeMap<u64, String>>,
        rows: Buffer<'_, EventRow>,
        commands: &[u8],
        attribution: &[u8],
    ) -> PyResult<BTreeMap<(u64, u32), Vec<u8>>> {
        let found = replies::first_replies(requests, topics.as_ref(), (&rows, commands, attribution));
        Ok(found.ok_or_else(missing_sender)?.iter().map(|it| ((it.reply_to, it.recipient), padded(it))).collect())
    }

    #[pyfunction]
    fn truncated_reply(reply_to: u64, recipient: u32) -> Vec<u8> {
        padded(&Reply { reply_to, recipient, ..Reply::default() })
    }

    #[pyfunction]
    fn number_outputs<'py>(outputs: Vec<Bound<'py, PyBytes>>, first_number: u64) -> PyResult<Vec<Bound<'py, PyBytes>>> {
        let mut origin = [0; MESSAGE_HEADER_BYTES + origin_codec::SBE_BLOCK_LENGTH as usize];
        let numbered = outputs.iter().zip(first_number..).map(|(output, number)| {
            engine::message!(origin_codec::OriginEncoder, &mut origin, |fields| fields.next_in(number + 1));
            with_origin(output.py(), output.as_bytes(), &origin)
        });
        numbered.collect()
    }

    #[pyfunction]
    fn message_rejects(rows: Buffer<'_, EventRow>, commands: &[u8], session: u32) -> Vec<u8> {
        let own = service_commands::own_commands(commands, &rows, session);
        own.filter(service_commands::is_rejected_output).map(|command| command.row.reason).collect()
    }

    type LoggedOutputs<'py> = (Vec<u64>, Vec<u64>, Vec<Bound<'py, PyBytes>>);

    #[pyfunction]
    fn logged_outputs<'py>(
        py: Python<'py>,
        rows: Buffer<'_, EventRow>,
        commands: &[u8],
        session: u32,
    ) -> PyResult<LoggedOutputs<'py>> {
        let outputs = service_commands::own_commands(commands, &rows, session).filter_map(|command| {
            let number = service_commands::output_number(&command)?;
            Some(with_origin(py, command.body, &[]).map(|output| (command.row.seq, number, output)))
        });
        outputs.collect()
    }
}
