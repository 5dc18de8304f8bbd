//! FIX 5.0 SP2 over FIXT 1.1: application versions.

use crate::client::Client;

const LOGON: &str = "35=A|34=1|98=0|108=30|1137=9";
const ORDER: &str = "11=A1|40=1|54=1|60=20261224-10:00:00";

#[test]
fn a_logon_names_the_version_and_the_response_echoes_it() {
    let mut client = Client::over_fixt();
    client.send(LOGON);
    client.expect(LOGON);
    client.send(&format!("35=D|34=2|{ORDER}|1138=5"));
    client.expect(&format!("35=D|34=2|{ORDER}|1138=5"));
}

#[test]
fn a_logon_without_a_version_is_refused() {
    let mut client = Client::over_fixt();
    client.send("35=A|34=1|98=0|108=30");
    client.assert_disconnected();
}

#[test]
fn a_logon_for_another_version_gets_a_logout_that_names_the_supported_one() {
    for version in ["6", "7", "8", "10", "FIX.5.0SP2"] {
        let mut client = Client::over_fixt();
        client.send(&format!("35=A|34=1|98=0|108=30|1137={version}"));
        client.expect("35=5|34=1|58=DefaultApplVerID (1137) must be 9 (FIX 5.0 SP2)");
        client.assert_disconnected();
    }
}

#[test]
fn a_message_with_another_appl_ver_id_is_rejected() {
    let mut client = Client::over_fixt();
    client.send(LOGON);
    client.expect(LOGON);
    client.send(&format!("35=D|34=2|1128=6|{ORDER}|440=4.2"));
    client.expect("35=3|34=2|45=2|58=Invalid/Unsupported Application Version|371=1128|372=D|373=18");
    client.send("35=1|34=3|1128=9|112=STILL THERE");
    client.expect("35=0|34=3|112=STILL THERE");
}

#[test]
fn a_fix_4_4_begin_string_ends_the_session() {
    let mut client = Client::over_fixt();
    client.send(LOGON);
    client.expect(LOGON);
    client.set_begin_string("FIX.4.4");
    client.send(&format!("35=D|34=2|{ORDER}|55=OAK"));
    client.expect("35=5|34=2|58=Incorrect BeginString");
    client.assert_disconnected();
}

#[test]
fn an_application_tag_is_invalid_in_a_session_message() {
    let mut client = Client::over_fixt();
    client.send(LOGON);
    client.expect(LOGON);
    client.send("35=0|34=2|44=5");
    client.expect("35=3|34=2|45=2|58=Invalid tag number|371=44|372=0|373=0");
    client.send("35=0|34=3|36=5");
    client.expect("35=3|34=3|45=3|58=Tag not defined for this message type|371=36|372=0|373=2");
}
