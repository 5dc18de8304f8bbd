#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum MemberRole {
    Follower = 0x1_u8,
    Candidate = 0x2_u8,
    Leader = 0x3_u8,
    #[default]
    NullVal = 0xff_u8,
}
impl From<u8> for MemberRole {
    #[inline]
    fn from(v: u8) -> Self {
        match v {
            0x1_u8 => Self::Follower,
            0x2_u8 => Self::Candidate,
            0x3_u8 => Self::Leader,
            _ => Self::NullVal,
        }
    }
}
impl From<MemberRole> for u8 {
    #[inline]
    fn from(v: MemberRole) -> Self {
        match v {
            MemberRole::Follower => 0x1_u8,
            MemberRole::Candidate => 0x2_u8,
            MemberRole::Leader => 0x3_u8,
            MemberRole::NullVal => 0xff_u8,
        }
    }
}
impl core::str::FromStr for MemberRole {
    type Err = ();

    #[inline]
    fn from_str(v: &str) -> core::result::Result<Self, Self::Err> {
        match v {
            "Follower" => Ok(Self::Follower),
            "Candidate" => Ok(Self::Candidate),
            "Leader" => Ok(Self::Leader),
            _ => Ok(Self::NullVal),
        }
    }
}
impl core::fmt::Display for MemberRole {
    #[inline]
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Follower => write!(f, "Follower"),
            Self::Candidate => write!(f, "Candidate"),
            Self::Leader => write!(f, "Leader"),
            Self::NullVal => write!(f, "NullVal"),
        }
    }
}
