//! Identifies a client by its first message.

use fix::trading::execution::Version;
use fix::wire::frames::{ScanResult, find};
use fix::wire::message::Parser;
use fix::wire::tags::{BEGIN_STRING, LOGON, SENDER_COMP_ID, SUB_IDS, TARGET_COMP_ID, Tag};
use fix::wire::write::CompIds;

/// The first bytes of a TLS handshake.
const TLS_HANDSHAKE: [u8; 2] = [22, 3];

/// The close reason of a connection that the acceptor has evicted.
pub const EVICTED: &str = "too many connections have not logged on";

/// A client's `Logon`, before authentication.
pub struct ClientLogon {
    /// The CompIDs as they appear in the venue's messages.
    pub comp_ids: CompIds,
    /// The client's FIX version.
    pub version: Version,
    /// The complete message.
    pub logon: Vec<u8>,
}

/// Parses the first message; `None` until it is complete. On error, the caller must close the connection.
pub fn parse_logon(stream: &[u8]) -> Result<Option<ClientLogon>, Box<str>> {
    let logon = match find(stream) {
        ScanResult::Message(message) => message,
        ScanResult::Garbled(_) if stream.starts_with(&TLS_HANDSHAKE) => {
            return Err("the client speaks TLS, but the gateway has no certificate".into());
        }
        ScanResult::Garbled(_) => return Err("the first message is not FIX".into()),
        ScanResult::Incomplete => return Ok(None),
    };
    let mut parser = Parser::default();
    let comp_ids = parser.read(logon).filter(|message| message.kind() == LOGON).and_then(|message| {
        let value_of = |tag| message.get(tag).map(Box::from);
        let sub_id = |(outbound_tag, inbound_tag): &(Tag, Tag)| {
            Some((*outbound_tag, message.get(*inbound_tag).filter(|id| !id.is_empty())?.into()))
        };
        let sub_ids = SUB_IDS.iter().filter_map(sub_id).collect();
        Some(CompIds {
            version: value_of(BEGIN_STRING)?,
            sender: value_of(TARGET_COMP_ID)?,
            target: value_of(SENDER_COMP_ID)?,
            sub_ids,
        })
    });
    let Some(comp_ids) = comp_ids else { return Err("the first message is not a Logon".into()) };
    let Some(version) = Version::of(&comp_ids.version) else {
        let [client, version] = [&comp_ids.target, &comp_ids.version].map(|text| String::from_utf8_lossy(text));
        return Err(format!("{client} speaks {version}; this gateway speaks FIX.4.2, FIX.4.4 and FIXT.1.1").into());
    };
    Ok(Some(ClientLogon { comp_ids, version, logon: logon.to_vec() }))
}
