#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum MissedReason {
    NoRecorder = 0x1_u8,
    Refused = 0x2_u8,
    Gone = 0x3_u8,
    TakenBack = 0x4_u8,
    Copies = 0x5_u8,
    NotPolled = 0x6_u8,
    #[default]
    NullVal = 0xff_u8,
}
impl From<u8> for MissedReason {
    #[inline]
    fn from(v: u8) -> Self {
        match v {
            0x1_u8 => Self::NoRecorder,
            0x2_u8 => Self::Refused,
            0x3_u8 => Self::Gone,
            0x4_u8 => Self::TakenBack,
            0x5_u8 => Self::Copies,
            0x6_u8 => Self::NotPolled,
            _ => Self::NullVal,
        }
    }
}
impl From<MissedReason> for u8 {
    #[inline]
    fn from(v: MissedReason) -> Self {
        match v {
            MissedReason::NoRecorder => 0x1_u8,
            MissedReason::Refused => 0x2_u8,
            MissedReason::Gone => 0x3_u8,
            MissedReason::TakenBack => 0x4_u8,
            MissedReason::Copies => 0x5_u8,
            MissedReason::NotPolled => 0x6_u8,
            MissedReason::NullVal => 0xff_u8,
        }
    }
}
impl core::str::FromStr for MissedReason {
    type Err = ();

    #[inline]
    fn from_str(v: &str) -> core::result::Result<Self, Self::Err> {
        match v {
            "NoRecorder" => Ok(Self::NoRecorder),
            "Refused" => Ok(Self::Refused),
            "Gone" => Ok(Self::Gone),
            "TakenBack" => Ok(Self::TakenBack),
            "Copies" => Ok(Self::Copies),
            "NotPolled" => Ok(Self::NotPolled),
            _ => Ok(Self::NullVal),
        }
    }
}
impl core::fmt::Display for MissedReason {
    #[inline]
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::NoRecorder => write!(f, "NoRecorder"),
            Self::Refused => write!(f, "Refused"),
            Self::Gone => write!(f, "Gone"),
            Self::TakenBack => write!(f, "TakenBack"),
            Self::Copies => write!(f, "Copies"),
            Self::NotPolled => write!(f, "NotPolled"),
            Self::NullVal => write!(f, "NullVal"),
        }
    }
}
