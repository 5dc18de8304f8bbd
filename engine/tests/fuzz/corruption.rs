//! Corrupts commands: boundary values in fields, wrong headers, truncation and padding.

use crate::common::Random;
use engine::limits::{POSITION_MAX_LOTS, PRICE_MAX_TICKS, RATE_INTERVAL_MAX_NS, SCHEDULE_INTERVAL_MIN_NS};

const HEADER_BYTES: usize = 8;

/// The widths of the fields of every command, by template.
const FIELD_WIDTHS: [(u16, &[usize]); 33] = [
    (10, &[8, 8, 8, 4, 4, 1, 1, 1]),
    (11, &[8]),
    (12, &[8, 8]),
    (13, &[8, 8, 8, 8]),
    (14, &[4, 1, 4]),
    (15, &[8, 8, 8, 8, 8, 8, 8, 4, 4, 4, 1, 1, 1, 1, 1]),
    (16, &[1, 8]),
    (17, &[4, 1]),
    (60, &[4, 8, 8, 8, 1, 8, 1]),
    (61, &[4, 8, 8, 8, 8, 8, 8]),
    (62, &[4, 1]),
    (63, &[4, 8, 8, 1]),
    (64, &[4]),
    (65, &[8]),
    (66, &[1, 4, 8, 8, 8, 8, 4, 4, 1]),
    (67, &[1, 4, 4, 8]),
    (68, &[1, 4, 1]),
    (69, &[4, 1]),
    (110, &[8, 8, 4, 1]),
    (111, &[8, 8, 8, 8, 8, 8, 8, 8, 8, 8, 4, 1, 1, 1, 1, 1]),
    (117, &[4, 4, 8, 8, 8, 1, 8, 1]),
    (118, &[4]),
    (141, &[8, 8, 4, 1, 1, 1]),
    (142, &[8, 8]),
    (143, &[8, 8, 4]),
    (144, &[8, 8, 8, 4, 1, 1]),
    (160, &[8, 8, 1]),
    (161, &[4, 8, 8, 8, 1, 8, 1, 8, 8, 8, 8, 4, 4, 4]),
    (162, &[4, 4, 4, 8, 8, 1]),
    (163, &[8, 8, 8, 8, 8, 8, 8, 4, 8, 8, 1]),
    (164, &[8, 8, 8, 8, 8, 8, 8, 4, 8, 8, 1]),
    (165, &[8, 8, 8, 8, 1]),
    (166, &[8, 8, 8, 8, 8, 8, 8, 8, 8, 4, 4, 8, 8, 1]),
];

/// Boundary values for 8-byte fields.
const I64_BOUNDARIES: [i64; 17] = [
    0,
    1,
    2,
    -1,
    i64::MIN,
    i64::MIN + 1,
    i64::MAX,
    PRICE_MAX_TICKS - 1,
    PRICE_MAX_TICKS,
    PRICE_MAX_TICKS + 1,
    POSITION_MAX_LOTS,
    POSITION_MAX_LOTS + 1,
    -POSITION_MAX_LOTS - 1,
    SCHEDULE_INTERVAL_MIN_NS - 1,
    SCHEDULE_INTERVAL_MIN_NS,
    RATE_INTERVAL_MAX_NS,
    RATE_INTERVAL_MAX_NS + 1,
];
// No instrument id just below the limit: every snapshot would scan a million ids, several times per step.
const U32_BOUNDARIES: [u32; 8] = [0, 1, 2, 3, 1 << 20, 1 << 31, u32::MAX - 1, u32::MAX];
const U8_BOUNDARIES: [u8; 14] = [0, 1, 2, 3, 4, 5, 6, 7, 8, 127, 128, 200, 254, 255];

/// Returns a boundary value of `width` bytes.
pub fn boundary_value(random: &mut Random, width: usize) -> Vec<u8> {
    match width {
        8 => random.choose(&I64_BOUNDARIES).to_le_bytes().to_vec(),
        4 => random.choose(&U32_BOUNDARIES).to_le_bytes().to_vec(),
        _ => vec![random.choose(&U8_BOUNDARIES)],
    }
}

/// Applies one random corruption to a valid command.
pub fn corrupt(random: &mut Random, body: &mut Vec<u8>) {
    match random.below(12) {
        0..=5 => corrupt_field(random, body),
        6 => {
            let block = random.choose(&[body.len() as u16 - 9, body.len() as u16 - 7, 0, 200, u16::MAX]);
            put(body, 0, &block.to_le_bytes());
        }
        7 => put(body, 2, &(random.below(128) as u16).to_le_bytes()),
        8 => {
            let (offset, value) = random.choose(&[(4, 0u16), (4, 5302), (6, 0), (6, 1), (6, 9), (6, u16::MAX)]);
            put(body, offset, &value.to_le_bytes());
        }
        9 => body.truncate(random.below(body.len() as u64) as usize),
        10 => {
            for _ in 0..=random.below(8) {
                let offset = random.below(body.len() as u64) as usize;
                body[offset] = random.below(256) as u8;
            }
        }
        _ => {
            let length = random.below(120);
            *body = (0..length).map(|_| random.below(256) as u8).collect();
        }
    }
    if random.below(8) == 0 {
        body.extend_from_slice(b"padding");
    }
}

/// Sets one field of a command to a boundary value.
fn corrupt_field(random: &mut Random, body: &mut [u8]) {
    let template = u16::from_le_bytes([body[2], body[3]]);
    let (_, widths) = FIELD_WIDTHS.iter().find(|(id, _)| *id == template).expect("a command");
    assert_eq!(HEADER_BYTES + widths.iter().sum::<usize>(), body.len(), "the fields of template {template}");
    let field = random.below(widths.len() as u64) as usize;
    let offset = HEADER_BYTES + widths[..field].iter().sum::<usize>();
    put(body, offset, &boundary_value(random, widths[field]));
}

fn put(body: &mut [u8], offset: usize, value: &[u8]) {
    body[offset..offset + value.len()].copy_from_slice(value);
}
