#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum TradeKind {
    Matched = 0x0_u8,
    Hidden = 0x1_u8,
    Iceberg = 0x2_u8,
    Auction = 0x3_u8,
    Other = 0x4_u8,
    #[default]
    NullVal = 0xff_u8,
}
impl From<u8> for TradeKind {
    #[inline]
    fn from(v: u8) -> Self {
        match v {
            0x0_u8 => Self::Matched,
            0x1_u8 => Self::Hidden,
            0x2_u8 => Self::Iceberg,
            0x3_u8 => Self::Auction,
            0x4_u8 => Self::Other,
            _ => Self::NullVal,
        }
    }
}
impl From<TradeKind> for u8 {
    #[inline]
    fn from(v: TradeKind) -> Self {
        match v {
            TradeKind::Matched => 0x0_u8,
            TradeKind::Hidden => 0x1_u8,
            TradeKind::Iceberg => 0x2_u8,
            TradeKind::Auction => 0x3_u8,
            TradeKind::Other => 0x4_u8,
            TradeKind::NullVal => 0xff_u8,
        }
    }
}
impl core::str::FromStr for TradeKind {
    type Err = ();

    #[inline]
    fn from_str(v: &str) -> core::result::Result<Self, Self::Err> {
        match v {
            "Matched" => Ok(Self::Matched),
            "Hidden" => Ok(Self::Hidden),
            "Iceberg" => Ok(Self::Iceberg),
            "Auction" => Ok(Self::Auction),
            "Other" => Ok(Self::Other),
            _ => Ok(Self::NullVal),
        }
    }
}
impl core::fmt::Display for TradeKind {
    #[inline]
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Matched => write!(f, "Matched"),
            Self::Hidden => write!(f, "Hidden"),
            Self::Iceberg => write!(f, "Iceberg"),
            Self::Auction => write!(f, "Auction"),
            Self::Other => write!(f, "Other"),
            Self::NullVal => write!(f, "NullVal"),
        }
    }
}
