//! The members of a cluster, as a part of the hard state.

use std::fmt;

/// Maximum number of voters and learners together. A [`MemberSet`] has one more slot, for a member that is neither.
pub const MEMBERS_MAX: usize = 7;
/// Length of an encoded [`MemberSet`].
pub const MEMBER_SET_BYTES: usize = size_of::<MemberSet>();
/// Length of an encoded [`Membership`].
pub(crate) const MEMBERSHIP_BYTES: usize = 16 + 2 * MEMBER_SET_BYTES;

/// A set of member ids from 1 to 65,535, in ascending order and padded with zeros.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub struct MemberSet([u16; MEMBERS_MAX + 1]);

impl MemberSet {
    /// Iterates over the ids in ascending order.
    pub fn iter(self) -> impl Iterator<Item = u64> + Clone {
        self.0.into_iter().take_while(|id| *id != 0).map(u64::from)
    }

    /// Returns true if the set contains `id`.
    pub fn contains(self, id: u64) -> bool {
        self.iter().any(|member| member == id)
    }

    /// Returns the number of ids.
    pub fn count(self) -> usize {
        self.iter().count()
    }

    /// Returns a copy of the set with `id` added.
    pub fn with(self, id: u64) -> Self {
        self.iter().chain([id]).collect()
    }

    /// Returns the set without `id`.
    pub fn without(self, id: u64) -> Self {
        self.iter().filter(|member| *member != id).collect()
    }

    /// Encodes the set as little-endian integers.
    pub fn to_bytes(self) -> [u8; MEMBER_SET_BYTES] {
        *self.0.map(u16::to_le_bytes).as_flattened().first_chunk().expect("each id takes two bytes")
    }

    /// Decodes a set.
    pub fn from_bytes(bytes: [u8; MEMBER_SET_BYTES]) -> Self {
        let ids: [u16; MEMBERS_MAX + 1] = std::array::from_fn(|slot| u16::from_le_bytes(field(&bytes, 2 * slot)));
        let is_canonical = ids.is_sorted_by(|id, next| *next == 0 || (1..*next).contains(id));
        if is_canonical { Self(ids) } else { ids.into_iter().map(u64::from).collect() }
    }
}

/// Ignores zeros and duplicates. Panics if an id is too large, or if there are more ids than slots.
impl FromIterator<u64> for MemberSet {
    fn from_iter<I: IntoIterator<Item = u64>>(ids: I) -> Self {
        let (mut slots, mut count) = (Self::default().0, 0);
        for id in ids.into_iter().map(|id| u16::try_from(id).expect("a member's id has 16 bits")) {
            if id != 0 && !slots.contains(&id) {
                slots[count] = id;
                count += 1;
            }
        }
        slots[..count].sort_unstable();
        Self(slots)
    }
}

impl fmt::Debug for MemberSet {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        formatter.debug_set().entries(self.iter()).finish()
    }
}

/// The version of a membership, ordered by term and then by number. The greater one is newer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct MembershipVersion {
    /// Term of the last leader that has created or confirmed the membership.
    pub term: u64,
    /// 1 for a cluster's first membership, and one more after each change; 0 if no membership is known.
    pub number: u32,
}

/// The voters and learners of a cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Membership {
    /// Its version.
    pub version: MembershipVersion,
    /// The members that vote, and whose disks count towards a commit.
    pub voters: MemberSet,
    /// The members that only receive the log.
    pub learners: MemberSet,
    /// The highest id that a member has ever had. A new member needs a higher one.
    pub last_id: u16,
}

impl Membership {
    /// Returns a cluster's first membership. Empty sets give the unknown membership, with which an added member starts.
    pub fn first(voters: MemberSet, learners: MemberSet) -> Self {
        let version = MembershipVersion { term: 0, number: u32::from(voters.count() > 0) };
        let last_id = voters.0.into_iter().chain(learners.0).max().unwrap_or(0);
        Self { version, voters, learners, last_id }
    }

    /// Iterates over the voters, and then the learners.
    pub fn members(&self) -> impl Iterator<Item = u64> + Clone + use<> {
        self.voters.iter().chain(self.learners.iter())
    }

    /// Returns true if `id` is a voter or a learner.
    pub fn contains(&self, id: u64) -> bool {
        self.voters.contains(id) || self.learners.contains(id)
    }

    /// Returns the number of voters that form a majority.
    pub fn majority(&self) -> usize {
        self.voters.count() / 2 + 1
    }

    /// Returns true if a leader could have created this membership, or if it is the unknown membership.
    pub fn is_valid(&self) -> bool {
        let has_distinct_roles = !self.voters.iter().any(|id| self.learners.contains(id));
        let is_known = self.voters.count() > 0 && has_distinct_roles && self.members().count() <= MEMBERS_MAX;
        is_known || *self == Self::default()
    }

    pub(crate) fn write(&self, bytes: &mut [u8; MEMBERSHIP_BYTES]) {
        bytes[..8].copy_from_slice(&self.version.term.to_le_bytes());
        bytes[8..12].copy_from_slice(&self.version.number.to_le_bytes());
        bytes[12..16].copy_from_slice(&u32::from(self.last_id).to_le_bytes());
        bytes[16..].copy_from_slice([self.voters, self.learners].map(MemberSet::to_bytes).as_flattened());
    }

    pub(crate) fn read(bytes: &[u8; MEMBERSHIP_BYTES]) -> Self {
        let (term, number) = (u64::from_le_bytes(field(bytes, 0)), u32::from_le_bytes(field(bytes, 8)));
        Self {
            version: MembershipVersion { term, number },
            last_id: u16::from_le_bytes(field(bytes, 12)),
            voters: MemberSet::from_bytes(field(bytes, 16)),
            learners: MemberSet::from_bytes(field(bytes, 16 + MEMBER_SET_BYTES)),
        }
    }
}

/// Returns the bytes of the field at `offset` of a header.
pub(crate) fn field<const N: usize>(header: &[u8], offset: usize) -> [u8; N] {
    *header[offset..].first_chunk().expect("the field lies within the header")
}
