//! The simulated processes: the node, the members of a cluster, the clients and the commands that they generate.

pub mod application;
pub mod client;
pub mod controls;
pub mod link_client;
pub mod logon;
pub mod markets;
pub mod member;
pub mod member_list;
pub mod node;
pub mod origins; // makes clients act like gateways
pub mod outbound;
pub mod reading;
pub mod recorder;
pub mod session_log;
pub mod treasury;
pub mod users;
pub mod workload;
