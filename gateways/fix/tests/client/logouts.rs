//! Only an orderly logout disables cancel-on-disconnect.

use crate::firm::{Firm, Gateway, RESUME, kinds};
use fix::client::SessionState;
use recorder::gateway_state::GatewayState;

fn firm_that_keeps_orders_on_logout() -> Firm {
    let mut firm = Firm::new(0);
    (firm.profile.cancel_after_ns, firm.profile.options.keeps_on_logout) = (1, true);
    firm.replace_connection(Gateway::Restarted);
    firm.request("A", RESUME);
    firm
}

fn cancels_on_disconnect(firm: &Firm) -> bool {
    SessionState::read(&firm.node.checkpoint(firm.node.last_event()), 0).expect("a checkpoint").cancel_after_ns > 0
}

#[test]
fn a_response_to_the_gateways_logout_keeps_the_orders_until_the_next_logon() {
    let mut firm = firm_that_keeps_orders_on_logout();
    firm.client.log_out("The trading day has ended", &firm.node.instruments, firm.node.now_ns);
    assert_eq!(kinds(&firm.read()), "5");
    assert!(cancels_on_disconnect(&firm));
    assert_eq!(kinds(&firm.request("5", "")), "", "no message follows a Logout");
    assert!(!cancels_on_disconnect(&firm));
    firm.reconnect(Gateway::Same);
    firm.request("A", RESUME);
    assert!(cancels_on_disconnect(&firm));
}

#[test]
fn a_logout_after_an_error_or_a_refused_logon_leaves_cancel_on_disconnect_on() {
    let mut firm = firm_that_keeps_orders_on_logout();
    for (kind, fields) in [("0", ""), ("A", RESUME)] {
        firm.next_out = 1;
        assert_eq!(kinds(&firm.request(kind, fields)), "5");
        firm.request("5", "");
        assert!(cancels_on_disconnect(&firm));
        firm.reconnect(Gateway::Same);
    }
}
