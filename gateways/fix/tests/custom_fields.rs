//! A firm's custom fields, in the text that `quickfix_dictionary.py` generates from its dictionary.

use fix::session::dictionary::Dictionary;
use fix::session::reject::{Reason, Rejection};
use fix::session::validate::{Validator, Validity};
use fix::wire::message::Parser;

fn validate(body: &str) -> Result<Validity, Rejection> {
    validate_with(include_str!("dictionaries/own.txt"), body)
}

fn validate_with(dictionary: &str, body: &str) -> Result<Validity, Rejection> {
    let dictionary = Dictionary::read(dictionary).expect("a dictionary");
    let bytes = format!("8=FIX.4.4|9=0|{body}|10=000|").replace('|', "\x01");
    let mut parser = Parser::default();
    Validator::default().validate(&parser.read(bytes.as_bytes()).expect("fields"), &dictionary)
}

#[test]
fn a_custom_dictionary_defines_the_allowed_and_required_fields() {
    let order = "35=D|34=2|11=A1|55=OAK";
    assert_eq!(validate(&format!("{order}|5001=N|5002=BLUE|453=1|448=DESK 7|555=1|600=ELM")), Ok(Validity::Valid));
    assert_eq!(validate(order), Err(Reason::RequiredTagMissing.of(5001)));
    assert_eq!(validate(&format!("{order}|5001=X")), Err(Reason::ValueIncorrect.of(5001)));
    assert_eq!(validate(&format!("{order}|5001=N|5004=1")), Err(Reason::InvalidTag.of(5004)));
    assert_eq!(validate("35=B|34=2|5002=RED"), Ok(Validity::Unsupported));
}

#[test]
fn a_dictionary_for_fix_5_0_sp2_has_the_messages_of_both_files() {
    let validate = |body| validate_with(include_str!("dictionaries/application.txt"), body);
    assert_eq!(validate("35=A|34=1|108=30|1137=9"), Ok(Validity::Valid));
    assert_eq!(validate("35=D|1128=9|34=2|11=A1|5001=N"), Ok(Validity::Valid));
    assert_eq!(validate("35=D|1128=7|34=2|11=A1"), Err(Reason::ApplicationVersion.of(1128)));
}
