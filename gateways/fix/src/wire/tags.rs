//! Tags and message types that the session layer reads and writes.

#![allow(missing_docs, reason = "each is named after its FIX field or message")]

/// A field number. An inbound tag may be invalid, even negative.
pub type Tag = i32;

pub const BEGIN_SEQ_NO: Tag = 7;
pub const BEGIN_STRING: Tag = 8;
pub const BODY_LENGTH: Tag = 9;
pub const CHECK_SUM: Tag = 10;
pub const END_SEQ_NO: Tag = 16;
pub const NO_LINES_OF_TEXT: Tag = 33;
pub const MSG_SEQ_NUM: Tag = 34;
pub const MSG_TYPE: Tag = 35;
pub const NEW_SEQ_NO: Tag = 36;
pub const ORIG_TIME: Tag = 42;
pub const POSS_DUP: Tag = 43;
pub const REF_SEQ_NUM: Tag = 45;
pub const SENDER_COMP_ID: Tag = 49;
pub const SENDER_SUB_ID: Tag = 50;
pub const SENDING_TIME: Tag = 52;
pub const TARGET_COMP_ID: Tag = 56;
pub const TARGET_SUB_ID: Tag = 57;
pub const TEXT: Tag = 58;
pub const POSS_RESEND: Tag = 97;
pub const ENCRYPT_METHOD: Tag = 98;
pub const HEART_BT_INT: Tag = 108;
pub const TEST_REQ_ID: Tag = 112;
pub const ORIG_SENDING_TIME: Tag = 122;
pub const GAP_FILL: Tag = 123;
pub const RESET_SEQ_NUM: Tag = 141;
pub const SENDER_LOCATION_ID: Tag = 142;
pub const TARGET_LOCATION_ID: Tag = 143;
pub const HEADLINE: Tag = 148;
pub const REF_TAG_ID: Tag = 371;
pub const REF_MSG_TYPE: Tag = 372;
pub const SESSION_REJECT_REASON: Tag = 373;
pub const BUSINESS_REJECT_REF_ID: Tag = 379;
pub const BUSINESS_REJECT_REASON: Tag = 380;
pub const NEXT_EXPECTED_SEQ_NUM: Tag = 789;
pub const APPL_VER_ID: Tag = 1128;
pub const DEFAULT_APPL_VER_ID: Tag = 1137;

/// Sub-ids and location ids, as pairs of the outbound tag and the inbound tag whose value it echoes.
pub const SUB_IDS: [(Tag, Tag); 4] = [
    (SENDER_SUB_ID, TARGET_SUB_ID),
    (TARGET_SUB_ID, SENDER_SUB_ID),
    (SENDER_LOCATION_ID, TARGET_LOCATION_ID),
    (TARGET_LOCATION_ID, SENDER_LOCATION_ID),
];

pub const HEARTBEAT: &[u8] = b"0";
pub const TEST_REQUEST: &[u8] = b"1";
pub const RESEND_REQUEST: &[u8] = b"2";
pub const REJECT: &[u8] = b"3";
pub const SEQUENCE_RESET: &[u8] = b"4";
pub const LOGOUT: &[u8] = b"5";
pub const LOGON: &[u8] = b"A";
pub const NEWS: &[u8] = b"B";
pub const BUSINESS_REJECT: &[u8] = b"j";
/// The session message types.
pub const SESSION_KINDS: [&[u8]; 7] = [HEARTBEAT, TEST_REQUEST, RESEND_REQUEST, REJECT, SEQUENCE_RESET, LOGOUT, LOGON];

/// Returns the tag of the data field whose length `tag` gives, if any. The data field must follow immediately.
pub fn data_tag_for(tag: Tag) -> Option<Tag> {
    Some(match tag {
        90 => 91,
        93 => 89,
        95 => 96,
        212 => 213,
        348 => 349,
        350 => 351,
        352 => 353,
        354 => 355,
        356 => 357,
        358 => 359,
        360 => 361,
        362 => 363,
        364 => 365,
        445 => 446,
        618 => 619,
        621 => 622,
        1184 => 1185,
        1401 => 1402,
        1403 => 1404,
        2351 => 2352,
        _ => return None,
    })
}
