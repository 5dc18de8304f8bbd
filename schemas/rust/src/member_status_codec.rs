use crate::*;

pub use decoder::MemberStatusDecoder;
pub use encoder::MemberStatusEncoder;

pub use crate::SBE_SCHEMA_ID;
pub use crate::SBE_SCHEMA_VERSION;
pub use crate::SBE_SEMANTIC_VERSION;

pub const SBE_BLOCK_LENGTH: u16 = 251;
pub const SBE_TEMPLATE_ID: u16 = 121;

pub mod encoder {
    use super::*;
    use message_header_codec::*;

    #[derive(Debug, Default)]
    pub struct MemberStatusEncoder<'a> {
        buf: WriteBuf<'a>,
        initial_offset: usize,
        offset: usize,
        limit: usize,
    }

    impl<'a> Writer<'a> for MemberStatusEncoder<'a> {
        #[inline]
        fn get_buf_mut(&mut self) -> &mut WriteBuf<'a> {
            &mut self.buf
        }
    }

    impl<'a> Encoder<'a> for MemberStatusEncoder<'a> {
        #[inline]
        fn get_limit(&self) -> usize {
            self.limit
        }

        #[inline]
        fn set_limit(&mut self, limit: usize) {
            self.limit = limit;
        }
    }

    impl<'a> MemberStatusEncoder<'a> {
        pub fn wrap(mut self, buf: WriteBuf<'a>, offset: usize) -> Self {
            let limit = offset + SBE_BLOCK_LENGTH as usize;
            self.buf = buf;
            self.initial_offset = offset;
            self.offset = offset;
            self.limit = limit;
            self
        }

        #[inline]
        pub const fn encoded_length(&self) -> usize {
            self.limit - self.offset
        }

        pub fn header(self, offset: usize) -> MessageHeaderEncoder<Self> {
            let mut header = MessageHeaderEncoder::default().wrap(self, offset);
            header.block_length(SBE_BLOCK_LENGTH);
            header.template_id(SBE_TEMPLATE_ID);
            header.schema_id(SBE_SCHEMA_ID);
            header.version(SBE_SCHEMA_VERSION);
            header
        }

        #[inline]
        pub fn cluster_at(&mut self, index: usize, value: u8) -> &mut Self {
            let offset = self.offset;
            let buf = self.get_buf_mut();
            buf.put_u8_at(offset + index, value);
            self
        }

        /// primitive array field 'cluster'
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 0
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn cluster(&mut self, value: &[u8]) -> &mut Self {
            debug_assert_eq!(16, value.len());
            let offset = self.offset;
            let buf = self.get_buf_mut();
            buf.put_slice_at(offset, value);
            self
        }

        /// primitive array field 'cluster' from an Iterator
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 0
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn cluster_from_iter(&mut self, iter: impl Iterator<Item = u8>) -> &mut Self {
            let offset = self.offset;
            let buf = self.get_buf_mut();
            for (i, v) in iter.enumerate() {
                buf.put_u8_at(offset + i, v);
            }
            self
        }

        /// primitive array field 'cluster' with zero padding
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 0
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn cluster_zero_padded(&mut self, value: &[u8]) -> &mut Self {
            let iter = value
                .iter()
                .copied()
                .chain(std::iter::repeat(0_u8))
                .take(16);
            self.cluster_from_iter(iter);
            self
        }

        /// primitive field 'term'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 16
        /// - encodedLength: 8
        /// - version: 0
        #[inline]
        pub fn term(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 16;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'leader'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 24
        /// - encodedLength: 8
        /// - version: 0
        #[inline]
        pub fn leader(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 24;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'index'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 32
        /// - encodedLength: 8
        /// - version: 0
        #[inline]
        pub fn index(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 32;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'commit'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 40
        /// - encodedLength: 8
        /// - version: 0
        #[inline]
        pub fn commit(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 40;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'checkpointed'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 48
        /// - encodedLength: 8
        /// - version: 0
        #[inline]
        pub fn checkpointed(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 48;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'seq'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 56
        /// - encodedLength: 8
        /// - version: 0
        #[inline]
        pub fn seq(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 56;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'stateHash'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 64
        /// - encodedLength: 8
        /// - version: 0
        #[inline]
        pub fn state_hash(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 64;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'settingsDigest'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 72
        /// - encodedLength: 8
        /// - version: 0
        #[inline]
        pub fn settings_digest(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 72;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'membershipTerm'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 80
        /// - encodedLength: 8
        /// - version: 0
        #[inline]
        pub fn membership_term(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 80;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'membershipNumber'
        /// - min value: 0
        /// - max value: 4294967294
        /// - null value: 0xffffffff_u32
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 88
        /// - encodedLength: 4
        /// - version: 0
        #[inline]
        pub fn membership_number(&mut self, value: u32) -> &mut Self {
            let offset = self.offset + 88;
            self.get_buf_mut().put_u32_at(offset, value);
            self
        }

        /// primitive field 'logicVersionMax'
        /// - min value: 0
        /// - max value: 4294967294
        /// - null value: 0xffffffff_u32
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 92
        /// - encodedLength: 4
        /// - version: 0
        #[inline]
        pub fn logic_version_max(&mut self, value: u32) -> &mut Self {
            let offset = self.offset + 92;
            self.get_buf_mut().put_u32_at(offset, value);
            self
        }

        #[inline]
        pub fn voters_at(&mut self, index: usize, value: u8) -> &mut Self {
            let offset = self.offset + 96;
            let buf = self.get_buf_mut();
            buf.put_u8_at(offset + index, value);
            self
        }

        /// primitive array field 'voters'
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 96
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn voters(&mut self, value: &[u8]) -> &mut Self {
            debug_assert_eq!(16, value.len());
            let offset = self.offset + 96;
            let buf = self.get_buf_mut();
            buf.put_slice_at(offset, value);
            self
        }

        /// primitive array field 'voters' from an Iterator
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 96
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn voters_from_iter(&mut self, iter: impl Iterator<Item = u8>) -> &mut Self {
            let offset = self.offset + 96;
            let buf = self.get_buf_mut();
            for (i, v) in iter.enumerate() {
                buf.put_u8_at(offset + i, v);
            }
            self
        }

        /// primitive array field 'voters' with zero padding
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 96
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn voters_zero_padded(&mut self, value: &[u8]) -> &mut Self {
            let iter = value
                .iter()
                .copied()
                .chain(std::iter::repeat(0_u8))
                .take(16);
            self.voters_from_iter(iter);
            self
        }

        #[inline]
        pub fn learners_at(&mut self, index: usize, value: u8) -> &mut Self {
            let offset = self.offset + 112;
            let buf = self.get_buf_mut();
            buf.put_u8_at(offset + index, value);
            self
        }

        /// primitive array field 'learners'
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 112
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn learners(&mut self, value: &[u8]) -> &mut Self {
            debug_assert_eq!(16, value.len());
            let offset = self.offset + 112;
            let buf = self.get_buf_mut();
            buf.put_slice_at(offset, value);
            self
        }

        /// primitive array field 'learners' from an Iterator
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 112
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn learners_from_iter(&mut self, iter: impl Iterator<Item = u8>) -> &mut Self {
            let offset = self.offset + 112;
            let buf = self.get_buf_mut();
            for (i, v) in iter.enumerate() {
                buf.put_u8_at(offset + i, v);
            }
            self
        }

        /// primitive array field 'learners' with zero padding
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 112
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn learners_zero_padded(&mut self, value: &[u8]) -> &mut Self {
            let iter = value
                .iter()
                .copied()
                .chain(std::iter::repeat(0_u8))
                .take(16);
            self.learners_from_iter(iter);
            self
        }

        #[inline]
        pub fn participants_at(&mut self, index: usize, value: u8) -> &mut Self {
            let offset = self.offset + 128;
            let buf = self.get_buf_mut();
            buf.put_u8_at(offset + index, value);
            self
        }

        /// primitive array field 'participants'
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 128
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn participants(&mut self, value: &[u8]) -> &mut Self {
            debug_assert_eq!(16, value.len());
            let offset = self.offset + 128;
            let buf = self.get_buf_mut();
            buf.put_slice_at(offset, value);
            self
        }

        /// primitive array field 'participants' from an Iterator
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 128
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn participants_from_iter(&mut self, iter: impl Iterator<Item = u8>) -> &mut Self {
            let offset = self.offset + 128;
            let buf = self.get_buf_mut();
            for (i, v) in iter.enumerate() {
                buf.put_u8_at(offset + i, v);
            }
            self
        }

        /// primitive array field 'participants' with zero padding
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 128
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn participants_zero_padded(&mut self, value: &[u8]) -> &mut Self {
            let iter = value
                .iter()
                .copied()
                .chain(std::iter::repeat(0_u8))
                .take(16);
            self.participants_from_iter(iter);
            self
        }

        #[inline]
        pub fn connected_at(&mut self, index: usize, value: u8) -> &mut Self {
            let offset = self.offset + 144;
            let buf = self.get_buf_mut();
            buf.put_u8_at(offset + index, value);
            self
        }

        /// primitive array field 'connected'
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 144
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn connected(&mut self, value: &[u8]) -> &mut Self {
            debug_assert_eq!(16, value.len());
            let offset = self.offset + 144;
            let buf = self.get_buf_mut();
            buf.put_slice_at(offset, value);
            self
        }

        /// primitive array field 'connected' from an Iterator
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 144
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn connected_from_iter(&mut self, iter: impl Iterator<Item = u8>) -> &mut Self {
            let offset = self.offset + 144;
            let buf = self.get_buf_mut();
            for (i, v) in iter.enumerate() {
                buf.put_u8_at(offset + i, v);
            }
            self
        }

        /// primitive array field 'connected' with zero padding
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 144
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn connected_zero_padded(&mut self, value: &[u8]) -> &mut Self {
            let iter = value
                .iter()
                .copied()
                .chain(std::iter::repeat(0_u8))
                .take(16);
            self.connected_from_iter(iter);
            self
        }

        /// primitive field 'lastMember'
        /// - min value: 0
        /// - max value: 65534
        /// - null value: 0xffff_u16
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 160
        /// - encodedLength: 2
        /// - version: 0
        #[inline]
        pub fn last_member(&mut self, value: u16) -> &mut Self {
            let offset = self.offset + 160;
            self.get_buf_mut().put_u16_at(offset, value);
            self
        }

        /// REQUIRED enum
        #[inline]
        pub fn role(&mut self, value: member_role::MemberRole) -> &mut Self {
            let offset = self.offset + 162;
            self.get_buf_mut().put_u8_at(offset, value as u8);
            self
        }

        /// REQUIRED enum
        #[inline]
        pub fn healthy(&mut self, value: boolean::Boolean) -> &mut Self {
            let offset = self.offset + 163;
            self.get_buf_mut().put_u8_at(offset, value as u8);
            self
        }

        /// primitive field 'wallTime'
        /// - min value: -9223372036854775807
        /// - max value: 9223372036854775807
        /// - null value: -9223372036854775808_i64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 164
        /// - encodedLength: 8
        /// - version: 7
        #[inline]
        pub fn wall_time(&mut self, value: i64) -> &mut Self {
            let offset = self.offset + 164;
            self.get_buf_mut().put_i64_at(offset, value);
            self
        }

        /// primitive field 'durableTerm'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 172
        /// - encodedLength: 8
        /// - version: 7
        #[inline]
        pub fn durable_term(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 172;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'logTerm'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 180
        /// - encodedLength: 8
        /// - version: 7
        #[inline]
        pub fn log_term(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 180;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'commitTerm'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 188
        /// - encodedLength: 8
        /// - version: 7
        #[inline]
        pub fn commit_term(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 188;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'commitHash'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 196
        /// - encodedLength: 8
        /// - version: 7
        #[inline]
        pub fn commit_hash(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 196;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'lostTerm'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 204
        /// - encodedLength: 8
        /// - version: 7
        #[inline]
        pub fn lost_term(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 204;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'lostIndex'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 212
        /// - encodedLength: 8
        /// - version: 7
        #[inline]
        pub fn lost_index(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 212;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'lostDurableIndex'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 220
        /// - encodedLength: 8
        /// - version: 7
        #[inline]
        pub fn lost_durable_index(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 220;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        #[inline]
        pub fn forked_at(&mut self, index: usize, value: u8) -> &mut Self {
            let offset = self.offset + 228;
            let buf = self.get_buf_mut();
            buf.put_u8_at(offset + index, value);
            self
        }

        /// primitive array field 'forked'
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 228
        /// - encodedLength: 16
        /// - version: 7
        #[inline]
        pub fn forked(&mut self, value: &[u8]) -> &mut Self {
            debug_assert_eq!(16, value.len());
            let offset = self.offset + 228;
            let buf = self.get_buf_mut();
            buf.put_slice_at(offset, value);
            self
        }

        /// primitive array field 'forked' from an Iterator
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 228
        /// - encodedLength: 16
        /// - version: 7
        #[inline]
        pub fn forked_from_iter(&mut self, iter: impl Iterator<Item = u8>) -> &mut Self {
            let offset = self.offset + 228;
            let buf = self.get_buf_mut();
            for (i, v) in iter.enumerate() {
                buf.put_u8_at(offset + i, v);
            }
            self
        }

        /// primitive array field 'forked' with zero padding
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 228
        /// - encodedLength: 16
        /// - version: 7
        #[inline]
        pub fn forked_zero_padded(&mut self, value: &[u8]) -> &mut Self {
            let iter = value
                .iter()
                .copied()
                .chain(std::iter::repeat(0_u8))
                .take(16);
            self.forked_from_iter(iter);
            self
        }

        /// primitive field 'strandedHosts'
        /// - min value: 0
        /// - max value: 65534
        /// - null value: 0xffff_u16
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 244
        /// - encodedLength: 2
        /// - version: 7
        #[inline]
        pub fn stranded_hosts(&mut self, value: u16) -> &mut Self {
            let offset = self.offset + 244;
            self.get_buf_mut().put_u16_at(offset, value);
            self
        }

        /// REQUIRED enum
        #[inline]
        pub fn impaired(&mut self, value: boolean::Boolean) -> &mut Self {
            let offset = self.offset + 246;
            self.get_buf_mut().put_u8_at(offset, value as u8);
            self
        }

        /// primitive field 'intakeLimit'
        /// - min value: 0
        /// - max value: 4294967294
        /// - null value: 0xffffffff_u32
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 247
        /// - encodedLength: 4
        /// - version: 8
        #[inline]
        pub fn intake_limit(&mut self, value: u32) -> &mut Self {
            let offset = self.offset + 247;
            self.get_buf_mut().put_u32_at(offset, value);
            self
        }
    }
} // end encoder

pub mod decoder {
    use super::*;
    use message_header_codec::*;

    #[derive(Clone, Copy, Debug, Default)]
    pub struct MemberStatusDecoder<'a> {
        buf: ReadBuf<'a>,
        initial_offset: usize,
        offset: usize,
        limit: usize,
        pub acting_block_length: u16,
        pub acting_version: u16,
    }

    impl ActingVersion for MemberStatusDecoder<'_> {
        #[inline]
        fn acting_version(&self) -> u16 {
            self.acting_version
        }
    }

    impl<'a> Reader<'a> for MemberStatusDecoder<'a> {
        #[inline]
        fn get_buf(&self) -> &ReadBuf<'a> {
            &self.buf
        }
    }

    impl<'a> Decoder<'a> for MemberStatusDecoder<'a> {
        #[inline]
        fn get_limit(&self) -> usize {
            self.limit
        }

        #[inline]
        fn set_limit(&mut self, limit: usize) {
            self.limit = limit;
        }
    }

    impl<'a> MemberStatusDecoder<'a> {
        pub fn wrap(
            mut self,
            buf: ReadBuf<'a>,
            offset: usize,
            acting_block_length: u16,
            acting_version: u16,
        ) -> Self {
            let limit = offset + acting_block_length as usize;
            self.buf = buf;
            self.initial_offset = offset;
            self.offset = offset;
            self.limit = limit;
            self.acting_block_length = acting_block_length;
            self.acting_version = acting_version;
            self
        }

        #[inline]
        pub const fn encoded_length(&self) -> usize {
            self.limit - self.offset
        }

        pub fn header(self, mut header: MessageHeaderDecoder<ReadBuf<'a>>, offset: usize) -> Self {
            debug_assert_eq!(SBE_TEMPLATE_ID, header.template_id());
            let acting_block_length = header.block_length();
            let acting_version = header.version();

            self.wrap(
                header.parent().unwrap(),
                offset + message_header_codec::ENCODED_LENGTH,
                acting_block_length,
                acting_version,
            )
        }

        #[inline]
        pub fn cluster(&self) -> [u8; 16] {
            let buf = self.get_buf();
            ReadBuf::get_bytes_at(buf.data, self.offset)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn term(&self) -> u64 {
            self.get_buf().get_u64_at(self.offset + 16)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn leader(&self) -> u64 {
            self.get_buf().get_u64_at(self.offset + 24)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn index(&self) -> u64 {
            self.get_buf().get_u64_at(self.offset + 32)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn commit(&self) -> u64 {
            self.get_buf().get_u64_at(self.offset + 40)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn checkpointed(&self) -> u64 {
            self.get_buf().get_u64_at(self.offset + 48)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn seq(&self) -> u64 {
            self.get_buf().get_u64_at(self.offset + 56)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn state_hash(&self) -> u64 {
            self.get_buf().get_u64_at(self.offset + 64)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn settings_digest(&self) -> u64 {
            self.get_buf().get_u64_at(self.offset + 72)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn membership_term(&self) -> u64 {
            self.get_buf().get_u64_at(self.offset + 80)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn membership_number(&self) -> u32 {
            self.get_buf().get_u32_at(self.offset + 88)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn logic_version_max(&self) -> u32 {
            self.get_buf().get_u32_at(self.offset + 92)
        }

        #[inline]
        pub fn voters(&self) -> [u8; 16] {
            let buf = self.get_buf();
            ReadBuf::get_bytes_at(buf.data, self.offset + 96)
        }

        #[inline]
        pub fn learners(&self) -> [u8; 16] {
            let buf = self.get_buf();
            ReadBuf::get_bytes_at(buf.data, self.offset + 112)
        }

        #[inline]
        pub fn participants(&self) -> [u8; 16] {
            let buf = self.get_buf();
            ReadBuf::get_bytes_at(buf.data, self.offset + 128)
        }

        #[inline]
        pub fn connected(&self) -> [u8; 16] {
            let buf = self.get_buf();
            ReadBuf::get_bytes_at(buf.data, self.offset + 144)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn last_member(&self) -> u16 {
            self.get_buf().get_u16_at(self.offset + 160)
        }

        /// REQUIRED enum
        #[inline]
        pub fn role(&self) -> member_role::MemberRole {
            self.get_buf().get_u8_at(self.offset + 162).into()
        }

        /// REQUIRED enum
        #[inline]
        pub fn healthy(&self) -> boolean::Boolean {
            self.get_buf().get_u8_at(self.offset + 163).into()
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn wall_time(&self) -> i64 {
            if self.acting_version() < 7 {
                return -9223372036854775808_i64;
            }

            self.get_buf().get_i64_at(self.offset + 164)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn durable_term(&self) -> u64 {
            if self.acting_version() < 7 {
                return 0xffffffffffffffff_u64;
            }

            self.get_buf().get_u64_at(self.offset + 172)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn log_term(&self) -> u64 {
            if self.acting_version() < 7 {
                return 0xffffffffffffffff_u64;
            }

            self.get_buf().get_u64_at(self.offset + 180)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn commit_term(&self) -> u64 {
            if self.acting_version() < 7 {
                return 0xffffffffffffffff_u64;
            }

            self.get_buf().get_u64_at(self.offset + 188)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn commit_hash(&self) -> u64 {
            if self.acting_version() < 7 {
                return 0xffffffffffffffff_u64;
            }

            self.get_buf().get_u64_at(self.offset + 196)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn lost_term(&self) -> u64 {
            if self.acting_version() < 7 {
                return 0xffffffffffffffff_u64;
            }

            self.get_buf().get_u64_at(self.offset + 204)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn lost_index(&self) -> u64 {
            if self.acting_version() < 7 {
                return 0xffffffffffffffff_u64;
            }

            self.get_buf().get_u64_at(self.offset + 212)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn lost_durable_index(&self) -> u64 {
            if self.acting_version() < 7 {
                return 0xffffffffffffffff_u64;
            }

            self.get_buf().get_u64_at(self.offset + 220)
        }

        #[inline]
        pub fn forked(&self) -> [u8; 16] {
            if self.acting_version() < 7 {
                return [0xff_u8; 16];
            }

            let buf = self.get_buf();
            ReadBuf::get_bytes_at(buf.data, self.offset + 228)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn stranded_hosts(&self) -> u16 {
            if self.acting_version() < 7 {
                return 0xffff_u16;
            }

            self.get_buf().get_u16_at(self.offset + 244)
        }

        /// REQUIRED enum
        #[inline]
        pub fn impaired(&self) -> boolean::Boolean {
            if self.acting_version() < 7 {
                return boolean::Boolean::default();
            }

            self.get_buf().get_u8_at(self.offset + 246).into()
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn intake_limit(&self) -> u32 {
            if self.acting_version() < 8 {
                return 0xffffffff_u32;
            }

            self.get_buf().get_u32_at(self.offset + 247)
        }
    }
} // end decoder
