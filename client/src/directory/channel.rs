//! Compares and adapts the text of Aeron channels.

/// The parameters that belong to one server or one stream, and are not passed on to another.
const OWN_PARAMETERS: [&str; 6] = ["endpoint", "control", "control-mode", "stream-id", "session-id", "tags"];

fn parameters(channel: &str) -> impl Iterator<Item = (&str, &str)> {
    channel.split_once('?').map_or("", |(_, rest)| rest).split('|').filter_map(|pair| pair.split_once('='))
}

/// Returns the channel's HOST:PORT; `None` for IPC.
pub fn endpoint(channel: &str) -> Option<&str> {
    parameters(channel).find(|(key, _)| *key == "endpoint").map(|(_, value)| value)
}

/// Returns true if two UDP channels have the same HOST:PORT.
pub fn has_same_endpoint(channel: &str, other: &str) -> bool {
    endpoint(channel).is_some_and(|address| Some(address) == endpoint(other))
}

/// Returns an advertised UDP channel with the parameters, such as `mtu` or `interface`, of a configured one.
pub fn with_parameters_of(configured: &str, advertised: &str) -> String {
    let inherited = || parameters(configured).filter(|(key, _)| !OWN_PARAMETERS.contains(key));
    let kept = parameters(advertised).filter(|(key, _)| inherited().all(|(other, _)| other != *key));
    let pairs: Vec<_> = kept.chain(inherited()).map(|(key, value)| format!("{key}={value}")).collect();
    format!("aeron:udp?{}", pairs.join("|"))
}
