#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum TopicRight {
    Publish = 0x1_u8,
    Reply = 0x2_u8,
    #[default]
    NullVal = 0xff_u8,
}
impl From<u8> for TopicRight {
    #[inline]
    fn from(v: u8) -> Self {
        match v {
            0x1_u8 => Self::Publish,
            0x2_u8 => Self::Reply,
            _ => Self::NullVal,
        }
    }
}
impl From<TopicRight> for u8 {
    #[inline]
    fn from(v: TopicRight) -> Self {
        match v {
            TopicRight::Publish => 0x1_u8,
            TopicRight::Reply => 0x2_u8,
            TopicRight::NullVal => 0xff_u8,
        }
    }
}
impl core::str::FromStr for TopicRight {
    type Err = ();

    #[inline]
    fn from_str(v: &str) -> core::result::Result<Self, Self::Err> {
        match v {
            "Publish" => Ok(Self::Publish),
            "Reply" => Ok(Self::Reply),
            _ => Ok(Self::NullVal),
        }
    }
}
impl core::fmt::Display for TopicRight {
    #[inline]
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Publish => write!(f, "Publish"),
            Self::Reply => write!(f, "Reply"),
            Self::NullVal => write!(f, "NullVal"),
        }
    }
}
