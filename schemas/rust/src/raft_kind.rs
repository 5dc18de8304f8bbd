#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum RaftKind {
    Append = 0x1_u8,
    AppendResponse = 0x2_u8,
    Heartbeat = 0x3_u8,
    HeartbeatResponse = 0x4_u8,
    PreVote = 0x5_u8,
    PreVoteResponse = 0x6_u8,
    Vote = 0x7_u8,
    VoteResponse = 0x8_u8,
    TransferVote = 0x9_u8,
    TimeoutNow = 0xa_u8,
    CatchUp = 0xb_u8,
    Salvaged = 0xc_u8,
    #[default]
    NullVal = 0xff_u8,
}
impl From<u8> for RaftKind {
    #[inline]
    fn from(v: u8) -> Self {
        match v {
            0x1_u8 => Self::Append,
            0x2_u8 => Self::AppendResponse,
            0x3_u8 => Self::Heartbeat,
            0x4_u8 => Self::HeartbeatResponse,
            0x5_u8 => Self::PreVote,
            0x6_u8 => Self::PreVoteResponse,
            0x7_u8 => Self::Vote,
            0x8_u8 => Self::VoteResponse,
            0x9_u8 => Self::TransferVote,
            0xa_u8 => Self::TimeoutNow,
            0xb_u8 => Self::CatchUp,
            0xc_u8 => Self::Salvaged,
            _ => Self::NullVal,
        }
    }
}
impl From<RaftKind> for u8 {
    #[inline]
    fn from(v: RaftKind) -> Self {
        match v {
            RaftKind::Append => 0x1_u8,
            RaftKind::AppendResponse => 0x2_u8,
            RaftKind::Heartbeat => 0x3_u8,
            RaftKind::HeartbeatResponse => 0x4_u8,
            RaftKind::PreVote => 0x5_u8,
            RaftKind::PreVoteResponse => 0x6_u8,
            RaftKind::Vote => 0x7_u8,
            RaftKind::VoteResponse => 0x8_u8,
            RaftKind::TransferVote => 0x9_u8,
            RaftKind::TimeoutNow => 0xa_u8,
            RaftKind::CatchUp => 0xb_u8,
            RaftKind::Salvaged => 0xc_u8,
            RaftKind::NullVal => 0xff_u8,
        }
    }
}
impl core::str::FromStr for RaftKind {
    type Err = ();

    #[inline]
    fn from_str(v: &str) -> core::result::Result<Self, Self::Err> {
        match v {
            "Append" => Ok(Self::Append),
            "AppendResponse" => Ok(Self::AppendResponse),
            "Heartbeat" => Ok(Self::Heartbeat),
            "HeartbeatResponse" => Ok(Self::HeartbeatResponse),
            "PreVote" => Ok(Self::PreVote),
            "PreVoteResponse" => Ok(Self::PreVoteResponse),
            "Vote" => Ok(Self::Vote),
            "VoteResponse" => Ok(Self::VoteResponse),
            "TransferVote" => Ok(Self::TransferVote),
            "TimeoutNow" => Ok(Self::TimeoutNow),
            "CatchUp" => Ok(Self::CatchUp),
            "Salvaged" => Ok(Self::Salvaged),
            _ => Ok(Self::NullVal),
        }
    }
}
impl core::fmt::Display for RaftKind {
    #[inline]
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Append => write!(f, "Append"),
            Self::AppendResponse => write!(f, "AppendResponse"),
            Self::Heartbeat => write!(f, "Heartbeat"),
            Self::HeartbeatResponse => write!(f, "HeartbeatResponse"),
            Self::PreVote => write!(f, "PreVote"),
            Self::PreVoteResponse => write!(f, "PreVoteResponse"),
            Self::Vote => write!(f, "Vote"),
            Self::VoteResponse => write!(f, "VoteResponse"),
            Self::TransferVote => write!(f, "TransferVote"),
            Self::TimeoutNow => write!(f, "TimeoutNow"),
            Self::CatchUp => write!(f, "CatchUp"),
            Self::Salvaged => write!(f, "Salvaged"),
            Self::NullVal => write!(f, "NullVal"),
        }
    }
}
