//! The names of enum values and commands, taken from the schema and converted to snake case.

use engine::command::TransferAction;
use engine::funds::DecidedTransfer;
pub use recorder::attribution::unpadded;
use std::fmt::Display;

/// Maximum length of a text that is appended with a single fixed-size copy.
const INLINE_BYTES: usize = 16;

/// A text that many rows repeat.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Label {
    text: Box<str>,
    /// The start of the text, padded. A copy of fixed size needs no call of `memcpy`.
    inline: [u8; INLINE_BYTES],
}

impl Label {
    /// Creates a label.
    pub fn new(text: &str) -> Self {
        Self { text: text.into(), inline: std::array::from_fn(|index| *text.as_bytes().get(index).unwrap_or(&0)) }
    }

    /// Creates a label from zero-padded text; `None` if it is empty.
    pub fn from_padded(bytes: &[u8]) -> Option<Self> {
        let text = bytes.split(|byte| *byte == 0).next().filter(|text| !text.is_empty())?;
        Some(Self::new(&String::from_utf8_lossy(text)))
    }

    /// Returns the text.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Appends the text.
    #[inline]
    pub fn append_to(&self, out: &mut Vec<u8>) {
        if self.text.len() <= INLINE_BYTES {
            let end = out.len() + self.text.len();
            out.extend_from_slice(&self.inline);
            out.truncate(end);
        } else {
            out.extend_from_slice(self.text.as_bytes());
        }
    }
}

/// Returns the value of a transfer's `kind` column.
pub fn transfer_kind(decided: &DecidedTransfer) -> &'static str {
    match decided.transfer.action {
        TransferAction::Deposit { .. } => "deposit",
        TransferAction::Withdraw { .. } => "withdraw",
        TransferAction::Settle { paid: true, .. } => "withdrawal_paid",
        TransferAction::Settle { paid: false, .. } => "withdrawal_cancelled",
        TransferAction::Move { .. } => "transfer",
    }
}

/// An enum of the schema.
pub trait Named: Copy {
    /// Returns the value's name; `None` for the null value.
    fn label(self) -> Option<&'static Label>;
}

macro_rules! named {
    ($($module:ident::$kind:ident),+) => {$(
        impl Named for messages::$module::$kind {
            #[inline]
            fn label(self) -> Option<&'static Label> {
                static LABELS: std::sync::LazyLock<Vec<Option<Label>>> =
                    std::sync::LazyLock::new(labels::<messages::$module::$kind>);
                LABELS[usize::from(self as u8)].as_ref()
            }
        }
    )+};
}

named!(
    cancel_reason::CancelReason,
    liquidity::Liquidity,
    ord_type::OrdType,
    reject_reason::RejectReason,
    self_trade_prevention::SelfTradePrevention,
    side::Side,
    time_in_force::TimeInForce,
    trade_kind::TradeKind,
    trading_phase::TradingPhase
);

/// Returns the name of each code. The generated enums have their null value as the default.
fn labels<T: From<u8> + Default + PartialEq + Display>() -> Vec<Option<Label>> {
    let label = |value: T| (value != T::default()).then(|| Label::new(&snake_case(&value.to_string())));
    (0..=u8::MAX).map(T::from).map(label).collect()
}

fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    for letter in name.chars() {
        if letter.is_ascii_uppercase() && !snake.is_empty() {
            snake.push('_');
        }
        snake.push(letter.to_ascii_lowercase());
    }
    snake
}

/// Returns the name of a command's template. An extended command has the name of its plain form.
pub fn command_name(template: u16) -> &'static str {
    macro_rules! names {
        ($($codec:ident $(| $extended:ident)?),+) => {
            match template {
                $(messages::$codec::SBE_TEMPLATE_ID $(| messages::$extended::SBE_TEMPLATE_ID)? => {
                    const { stringify!($codec).split_at(stringify!($codec).len() - "_codec".len()).0 }
                })+
                _ => "unknown",
            }
        };
    }
    names! {
        new_order_codec | new_order_extended_codec, cancel_order_codec | cancel_order_extended_codec,
        reduce_order_codec, replace_order_codec | replace_order_extended_codec, mass_cancel_codec,
        configure_session_codec, drop_copy_codec, set_numbers_codec, open_session_codec, close_session_codec,
        open_epoch_codec, tick_codec, logoff_codec, query_outcome_codec, assign_to_user_codec, grant_sessions_codec,
        set_customer_status_codec, issue_key_codec, revoke_key_codec, list_client_codec,
        grant_topic_codec, list_user_codec, define_instrument_codec, set_instrument_rules_codec | set_instrument_rules_extended_codec,
        set_phase_codec, schedule_phase_codec,
        clear_schedule_codec, bust_trade_codec, set_limits_codec, set_position_codec, set_kill_switch_codec,
        draft_calendar_offset_codec, draft_calendar_phase_codec, set_calendar_codec, assign_calendar_codec,
        amend_instrument_codec, delist_instrument_codec, report_trade_codec, report_execution_codec, set_last_price_codec, report_aggressor_codec, name_account_codec,
        set_halt_codec, set_user_status_codec, change_setting_codec, publish_codec, define_asset_codec,
        define_funded_instrument_codec, set_fees_codec, deposit_codec, withdraw_codec, settle_withdrawal_codec,
        transfer_codec
    }
}
