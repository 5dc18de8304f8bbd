#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum OwnersSubject {
    Customers = 0x1_u8,
    Credentials = 0x2_u8,
    Funds = 0x3_u8,
    #[default]
    NullVal = 0xff_u8,
}
impl From<u8> for OwnersSubject {
    #[inline]
    fn from(v: u8) -> Self {
        match v {
            0x1_u8 => Self::Customers,
            0x2_u8 => Self::Credentials,
            0x3_u8 => Self::Funds,
            _ => Self::NullVal,
        }
    }
}
impl From<OwnersSubject> for u8 {
    #[inline]
    fn from(v: OwnersSubject) -> Self {
        match v {
            OwnersSubject::Customers => 0x1_u8,
            OwnersSubject::Credentials => 0x2_u8,
            OwnersSubject::Funds => 0x3_u8,
            OwnersSubject::NullVal => 0xff_u8,
        }
    }
}
impl core::str::FromStr for OwnersSubject {
    type Err = ();

    #[inline]
    fn from_str(v: &str) -> core::result::Result<Self, Self::Err> {
        match v {
            "Customers" => Ok(Self::Customers),
            "Credentials" => Ok(Self::Credentials),
            "Funds" => Ok(Self::Funds),
            _ => Ok(Self::NullVal),
        }
    }
}
impl core::fmt::Display for OwnersSubject {
    #[inline]
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            Self::Customers => write!(f, "Customers"),
            Self::Credentials => write!(f, "Credentials"),
            Self::Funds => write!(f, "Funds"),
            Self::NullVal => write!(f, "NullVal"),
        }
    }
}
