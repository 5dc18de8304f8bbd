#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum ServiceAction {
    HandOver = 0x1_u8,
    Skip = 0x2_u8,
    Retire = 0x3_u8,
    Admit = 0x4_u8,
    Rename = 0x5_u8,
    #[default]
    NullVal = 0xff_u8,
}
impl From<u8> for ServiceAction {
    #[inline]
    fn from(v: u8) -> Self {
        match v {
            0x1_u8 => Self::HandOver,
            0x2_u8 => Self::Skip,
            0x3_u8 => Self::Retire,
            0x4_u8 => Self::Admit,
            0x5_u8 => Self::Rename,
            _ => Self::NullVal,
        }
    }
}
impl From<ServiceAction> for u8 {
    #[inline]
    fn from(v: ServiceAction) -> Self {
        match v {
            ServiceAction::HandOver => 0x1_u8,
            ServiceAction::Skip => 0x2_u8,
            ServiceAction::Retire => 0x3_u8,
            ServiceAction::Admit => 0x4_u8,
            ServiceAction::Rename => 0x5_u8,
            ServiceAction::NullVal => 0xff_u8,
        }
    }
}
impl core::str::FromStr for ServiceAction {
    type Err = ();

    #[inline]
    fn from_str(v: &str) -> core::result::Result<Self, Self::Err> {
        match v {
            "HandOver" => Ok(Self::HandOver),
            "Skip" => Ok(Self::Skip),
            "Retire" => Ok(Self::Retire),
            "Admit" => Ok(Self::Admit),
            "Rename" => Ok(Self::Rename),
            _ => Ok(Self::NullVal),
        }
    }
}
impl core::fmt::Display for ServiceAction {
    #[inline]
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::HandOver => write!(f, "HandOver"),
            Self::Skip => write!(f, "Skip"),
            Self::Retire => write!(f, "Retire"),
            Self::Admit => write!(f, "Admit"),
            Self::Rename => write!(f, "Rename"),
            Self::NullVal => write!(f, "NullVal"),
        }
    }
}
