//! The commands of trading calendars. A calendar is drafted entry by entry, and takes effect as a whole.

use crate::protocol::command::TradingPhase;
use crate::protocol::command_fields::{Fields, wrap};
use messages::{
    assign_calendar_codec, draft_calendar_offset_codec, draft_calendar_phase_codec, message_header_codec,
    set_calendar_codec,
};

/// The name of a calendar: ASCII, padded with zeros.
pub type CalendarName = [u8; 16];

/// The IANA name of a time zone: ASCII, padded with zeros.
pub type ZoneName = [u8; 48];

/// A time zone's offset from UTC, valid until the next offset begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CalendarOffset {
    /// Unix time at which it begins. 0 starts a new draft.
    pub since_seconds: u32,
    /// Local time minus UTC.
    pub offset_seconds: i32,
}

/// A phase change at a local time, either every week or on one date. Dated entries override weekly entries for that
/// day.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CalendarPhase {
    /// Days since 1970-01-01; 0 for a weekly change.
    pub date: u32,
    /// 1 (Monday) to 7; 0 for a change on a date.
    pub weekday: u8,
    /// Local time of day, in seconds since midnight.
    pub second: u32,
    /// The phase that begins.
    pub phase: TradingPhase,
}

/// A command that concerns calendars.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CalendarCommand {
    /// Appends an offset to the draft.
    DraftOffset(CalendarOffset),
    /// Appends a phase change to the draft.
    DraftPhase(CalendarPhase),
    /// Makes the draft a calendar, or removes a calendar.
    Set {
        /// The calendar to create, replace or remove.
        calendar: CalendarName,
        /// The zone that the offsets come from; empty to remove the calendar.
        zone: ZoneName,
        /// Number of entries that the draft must have; 0 to remove the calendar.
        entries: u32,
    },
    /// Makes an instrument follow a calendar.
    Assign {
        /// Instrument id.
        instrument: u32,
        /// Empty for none.
        calendar: CalendarName,
    },
}

impl CalendarCommand {
    /// Returns the command's SBE template id.
    pub fn template(&self) -> u16 {
        match self {
            Self::DraftOffset(_) => draft_calendar_offset_codec::SBE_TEMPLATE_ID,
            Self::DraftPhase(_) => draft_calendar_phase_codec::SBE_TEMPLATE_ID,
            Self::Set { .. } => set_calendar_codec::SBE_TEMPLATE_ID,
            Self::Assign { .. } => assign_calendar_codec::SBE_TEMPLATE_ID,
        }
    }

    /// Returns true if the template is that of a calendar command.
    pub fn has_template(template: u16) -> bool {
        Self::block_length(template).is_some()
    }

    pub(crate) fn block_length(template: u16) -> Option<u16> {
        match template {
            draft_calendar_offset_codec::SBE_TEMPLATE_ID => Some(draft_calendar_offset_codec::SBE_BLOCK_LENGTH),
            draft_calendar_phase_codec::SBE_TEMPLATE_ID => Some(draft_calendar_phase_codec::SBE_BLOCK_LENGTH),
            set_calendar_codec::SBE_TEMPLATE_ID => Some(set_calendar_codec::SBE_BLOCK_LENGTH),
            assign_calendar_codec::SBE_TEMPLATE_ID => Some(assign_calendar_codec::SBE_BLOCK_LENGTH),
            _ => None,
        }
    }

    pub(crate) fn decode(template: u16, fields: &Fields) -> Self {
        match template {
            draft_calendar_offset_codec::SBE_TEMPLATE_ID => {
                let message = wrap!(draft_calendar_offset_codec::DraftCalendarOffsetDecoder, fields);
                let (since_seconds, offset_seconds) = (message.since_seconds(), message.offset_seconds());
                Self::DraftOffset(CalendarOffset { since_seconds, offset_seconds })
            }
            draft_calendar_phase_codec::SBE_TEMPLATE_ID => {
                let message = wrap!(draft_calendar_phase_codec::DraftCalendarPhaseDecoder, fields);
                let (date, weekday) = (message.date(), message.weekday());
                Self::DraftPhase(CalendarPhase { date, weekday, second: message.second(), phase: message.phase() })
            }
            set_calendar_codec::SBE_TEMPLATE_ID => {
                let message = wrap!(set_calendar_codec::SetCalendarDecoder, fields);
                Self::Set { calendar: message.calendar(), zone: message.zone(), entries: message.entries() }
            }
            _ => {
                let message = wrap!(assign_calendar_codec::AssignCalendarDecoder, fields);
                Self::Assign { instrument: message.instrument(), calendar: message.calendar() }
            }
        }
    }
}
