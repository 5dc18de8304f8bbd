#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum CustomerAction {
    Open = 0x1_u8,
    Freeze = 0x2_u8,
    Unfreeze = 0x3_u8,
    Close = 0x4_u8,
    #[default]
    NullVal = 0xff_u8,
}
impl From<u8> for CustomerAction {
    #[inline]
    fn from(v: u8) -> Self {
        match v {
            0x1_u8 => Self::Open,
            0x2_u8 => Self::Freeze,
            0x3_u8 => Self::Unfreeze,
            0x4_u8 => Self::Close,
            _ => Self::NullVal,
        }
    }
}
impl From<CustomerAction> for u8 {
    #[inline]
    fn from(v: CustomerAction) -> Self {
        match v {
            CustomerAction::Open => 0x1_u8,
            CustomerAction::Freeze => 0x2_u8,
            CustomerAction::Unfreeze => 0x3_u8,
            CustomerAction::Close => 0x4_u8,
            CustomerAction::NullVal => 0xff_u8,
        }
    }
}
impl core::str::FromStr for CustomerAction {
    type Err = ();

    #[inline]
    fn from_str(v: &str) -> core::result::Result<Self, Self::Err> {
        match v {
            "Open" => Ok(Self::Open),
            "Freeze" => Ok(Self::Freeze),
            "Unfreeze" => Ok(Self::Unfreeze),
            "Close" => Ok(Self::Close),
            _ => Ok(Self::NullVal),
        }
    }
}
impl core::fmt::Display for CustomerAction {
    #[inline]
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Open => write!(f, "Open"),
            Self::Freeze => write!(f, "Freeze"),
            Self::Unfreeze => write!(f, "Unfreeze"),
            Self::Close => write!(f, "Close"),
            Self::NullVal => write!(f, "NullVal"),
        }
    }
}
