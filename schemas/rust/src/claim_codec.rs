use crate::*;

pub use decoder::ClaimDecoder;
pub use encoder::ClaimEncoder;

pub use crate::SBE_SCHEMA_ID;
pub use crate::SBE_SCHEMA_VERSION;
pub use crate::SBE_SEMANTIC_VERSION;

pub const SBE_BLOCK_LENGTH: u16 = 215;
pub const SBE_TEMPLATE_ID: u16 = 27;

pub mod encoder {
    use super::*;
    use message_header_codec::*;

    #[derive(Debug, Default)]
    pub struct ClaimEncoder<'a> {
        buf: WriteBuf<'a>,
        initial_offset: usize,
        offset: usize,
        limit: usize,
    }

    impl<'a> Writer<'a> for ClaimEncoder<'a> {
        #[inline]
        fn get_buf_mut(&mut self) -> &mut WriteBuf<'a> {
            &mut self.buf
        }
    }

    impl<'a> Encoder<'a> for ClaimEncoder<'a> {
        #[inline]
        fn get_limit(&self) -> usize {
            self.limit
        }

        #[inline]
        fn set_limit(&mut self, limit: usize) {
            self.limit = limit;
        }

        /// Set all optional fields to their 'null' values.
        #[inline]
        fn nullify_optional_fields(&mut self) -> &mut Self {
            self.last_event_opt(None);
            self
        }
    }

    impl<'a> ClaimEncoder<'a> {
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
        pub fn name_at(&mut self, index: usize, value: u8) -> &mut Self {
            let offset = self.offset;
            let buf = self.get_buf_mut();
            buf.put_u8_at(offset + index, value);
            self
        }

        /// primitive array field 'name'
        /// - min value: 32
        /// - max value: 126
        /// - null value: 0_u8
        /// - characterEncoding: UTF-8
        /// - semanticType: null
        /// - encodedOffset: 0
        /// - encodedLength: 64
        /// - version: 0
        #[inline]
        pub fn name(&mut self, value: &[u8]) -> &mut Self {
            debug_assert_eq!(64, value.len());
            let offset = self.offset;
            let buf = self.get_buf_mut();
            buf.put_slice_at(offset, value);
            self
        }

        /// primitive array field 'name' from an Iterator
        /// - min value: 32
        /// - max value: 126
        /// - null value: 0_u8
        /// - characterEncoding: UTF-8
        /// - semanticType: null
        /// - encodedOffset: 0
        /// - encodedLength: 64
        /// - version: 0
        #[inline]
        pub fn name_from_iter(&mut self, iter: impl Iterator<Item = u8>) -> &mut Self {
            let offset = self.offset;
            let buf = self.get_buf_mut();
            for (i, v) in iter.enumerate() {
                buf.put_u8_at(offset + i, v);
            }
            self
        }

        /// primitive array field 'name' with zero padding
        /// - min value: 32
        /// - max value: 126
        /// - null value: 0_u8
        /// - characterEncoding: UTF-8
        /// - semanticType: null
        /// - encodedOffset: 0
        /// - encodedLength: 64
        /// - version: 0
        #[inline]
        pub fn name_zero_padded(&mut self, value: &[u8]) -> &mut Self {
            let iter = value
                .iter()
                .copied()
                .chain(std::iter::repeat(0_u8))
                .take(64);
            self.name_from_iter(iter);
            self
        }

        #[inline]
        pub fn on_behalf_of_at(&mut self, index: usize, value: u8) -> &mut Self {
            let offset = self.offset + 64;
            let buf = self.get_buf_mut();
            buf.put_u8_at(offset + index, value);
            self
        }

        /// primitive array field 'onBehalfOf'
        /// - min value: 32
        /// - max value: 126
        /// - null value: 0_u8
        /// - characterEncoding: ASCII
        /// - semanticType: null
        /// - encodedOffset: 64
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn on_behalf_of(&mut self, value: &[u8]) -> &mut Self {
            debug_assert_eq!(16, value.len());
            let offset = self.offset + 64;
            let buf = self.get_buf_mut();
            buf.put_slice_at(offset, value);
            self
        }

        /// primitive array field 'onBehalfOf' from an Iterator
        /// - min value: 32
        /// - max value: 126
        /// - null value: 0_u8
        /// - characterEncoding: ASCII
        /// - semanticType: null
        /// - encodedOffset: 64
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn on_behalf_of_from_iter(&mut self, iter: impl Iterator<Item = u8>) -> &mut Self {
            let offset = self.offset + 64;
            let buf = self.get_buf_mut();
            for (i, v) in iter.enumerate() {
                buf.put_u8_at(offset + i, v);
            }
            self
        }

        /// primitive array field 'onBehalfOf' with zero padding
        /// - min value: 32
        /// - max value: 126
        /// - null value: 0_u8
        /// - characterEncoding: ASCII
        /// - semanticType: null
        /// - encodedOffset: 64
        /// - encodedLength: 16
        /// - version: 0
        #[inline]
        pub fn on_behalf_of_zero_padded(&mut self, value: &[u8]) -> &mut Self {
            let iter = value
                .iter()
                .copied()
                .chain(std::iter::repeat(0_u8))
                .take(16);
            self.on_behalf_of_from_iter(iter);
            self
        }

        /// REQUIRED enum
        #[inline]
        pub fn yields(&mut self, value: boolean::Boolean) -> &mut Self {
            let offset = self.offset + 80;
            self.get_buf_mut().put_u8_at(offset, value as u8);
            self
        }

        #[inline]
        pub fn tenant_at(&mut self, index: usize, value: u8) -> &mut Self {
            let offset = self.offset + 81;
            let buf = self.get_buf_mut();
            buf.put_u8_at(offset + index, value);
            self
        }

        /// primitive array field 'tenant'
        /// - min value: 32
        /// - max value: 126
        /// - null value: 0_u8
        /// - characterEncoding: UTF-8
        /// - semanticType: null
        /// - encodedOffset: 81
        /// - encodedLength: 64
        /// - version: 6
        #[inline]
        pub fn tenant(&mut self, value: &[u8]) -> &mut Self {
            debug_assert_eq!(64, value.len());
            let offset = self.offset + 81;
            let buf = self.get_buf_mut();
            buf.put_slice_at(offset, value);
            self
        }

        /// primitive array field 'tenant' from an Iterator
        /// - min value: 32
        /// - max value: 126
        /// - null value: 0_u8
        /// - characterEncoding: UTF-8
        /// - semanticType: null
        /// - encodedOffset: 81
        /// - encodedLength: 64
        /// - version: 6
        #[inline]
        pub fn tenant_from_iter(&mut self, iter: impl Iterator<Item = u8>) -> &mut Self {
            let offset = self.offset + 81;
            let buf = self.get_buf_mut();
            for (i, v) in iter.enumerate() {
                buf.put_u8_at(offset + i, v);
            }
            self
        }

        /// primitive array field 'tenant' with zero padding
        /// - min value: 32
        /// - max value: 126
        /// - null value: 0_u8
        /// - characterEncoding: UTF-8
        /// - semanticType: null
        /// - encodedOffset: 81
        /// - encodedLength: 64
        /// - version: 6
        #[inline]
        pub fn tenant_zero_padded(&mut self, value: &[u8]) -> &mut Self {
            let iter = value
                .iter()
                .copied()
                .chain(std::iter::repeat(0_u8))
                .take(64);
            self.tenant_from_iter(iter);
            self
        }

        #[inline]
        pub fn client_tag_at(&mut self, index: usize, value: u8) -> &mut Self {
            let offset = self.offset + 145;
            let buf = self.get_buf_mut();
            buf.put_u8_at(offset + index, value);
            self
        }

        /// primitive array field 'clientTag'
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 145
        /// - encodedLength: 16
        /// - version: 6
        #[inline]
        pub fn client_tag(&mut self, value: &[u8]) -> &mut Self {
            debug_assert_eq!(16, value.len());
            let offset = self.offset + 145;
            let buf = self.get_buf_mut();
            buf.put_slice_at(offset, value);
            self
        }

        /// primitive array field 'clientTag' from an Iterator
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 145
        /// - encodedLength: 16
        /// - version: 6
        #[inline]
        pub fn client_tag_from_iter(&mut self, iter: impl Iterator<Item = u8>) -> &mut Self {
            let offset = self.offset + 145;
            let buf = self.get_buf_mut();
            for (i, v) in iter.enumerate() {
                buf.put_u8_at(offset + i, v);
            }
            self
        }

        /// primitive array field 'clientTag' with zero padding
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 145
        /// - encodedLength: 16
        /// - version: 6
        #[inline]
        pub fn client_tag_zero_padded(&mut self, value: &[u8]) -> &mut Self {
            let iter = value
                .iter()
                .copied()
                .chain(std::iter::repeat(0_u8))
                .take(16);
            self.client_tag_from_iter(iter);
            self
        }

        /// primitive field 'lastEvent'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 161
        /// - encodedLength: 8
        /// - version: 6
        #[inline]
        pub fn last_event(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 161;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// optional primitive field 'lastEvent'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 161
        /// - encodedLength: 8
        /// - version: 6
        /// Set to `None` to encode the field null value.
        #[inline]
        pub fn last_event_opt(&mut self, value: Option<u64>) -> &mut Self {
            match value {
                Some(value) => self.last_event(value),
                None => self.last_event(0xffffffffffffffff_u64),
            };
            self
        }

        /// primitive field 'copiesSeq'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 169
        /// - encodedLength: 8
        /// - version: 6
        #[inline]
        pub fn copies_seq(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 169;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'copiesCount'
        /// - min value: 0
        /// - max value: 4294967294
        /// - null value: 0xffffffff_u32
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 177
        /// - encodedLength: 4
        /// - version: 6
        #[inline]
        pub fn copies_count(&mut self, value: u32) -> &mut Self {
            let offset = self.offset + 177;
            self.get_buf_mut().put_u32_at(offset, value);
            self
        }

        /// primitive field 'credentialCount'
        /// - min value: 0
        /// - max value: 65534
        /// - null value: 0xffff_u16
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 181
        /// - encodedLength: 2
        /// - version: 7
        #[inline]
        pub fn credential_count(&mut self, value: u16) -> &mut Self {
            let offset = self.offset + 181;
            self.get_buf_mut().put_u16_at(offset, value);
            self
        }

        #[inline]
        pub fn credentials_proof_at(&mut self, index: usize, value: u8) -> &mut Self {
            let offset = self.offset + 183;
            let buf = self.get_buf_mut();
            buf.put_u8_at(offset + index, value);
            self
        }

        /// primitive array field 'credentialsProof'
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 183
        /// - encodedLength: 32
        /// - version: 7
        #[inline]
        pub fn credentials_proof(&mut self, value: &[u8]) -> &mut Self {
            debug_assert_eq!(32, value.len());
            let offset = self.offset + 183;
            let buf = self.get_buf_mut();
            buf.put_slice_at(offset, value);
            self
        }

        /// primitive array field 'credentialsProof' from an Iterator
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 183
        /// - encodedLength: 32
        /// - version: 7
        #[inline]
        pub fn credentials_proof_from_iter(&mut self, iter: impl Iterator<Item = u8>) -> &mut Self {
            let offset = self.offset + 183;
            let buf = self.get_buf_mut();
            for (i, v) in iter.enumerate() {
                buf.put_u8_at(offset + i, v);
            }
            self
        }

        /// primitive array field 'credentialsProof' with zero padding
        /// - min value: 0
        /// - max value: 254
        /// - null value: 0xff_u8
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 183
        /// - encodedLength: 32
        /// - version: 7
        #[inline]
        pub fn credentials_proof_zero_padded(&mut self, value: &[u8]) -> &mut Self {
            let iter = value
                .iter()
                .copied()
                .chain(std::iter::repeat(0_u8))
                .take(32);
            self.credentials_proof_from_iter(iter);
            self
        }
    }
} // end encoder

pub mod decoder {
    use super::*;
    use message_header_codec::*;

    #[derive(Clone, Copy, Debug, Default)]
    pub struct ClaimDecoder<'a> {
        buf: ReadBuf<'a>,
        initial_offset: usize,
        offset: usize,
        limit: usize,
        pub acting_block_length: u16,
        pub acting_version: u16,
    }

    impl ActingVersion for ClaimDecoder<'_> {
        #[inline]
        fn acting_version(&self) -> u16 {
            self.acting_version
        }
    }

    impl<'a> Reader<'a> for ClaimDecoder<'a> {
        #[inline]
        fn get_buf(&self) -> &ReadBuf<'a> {
            &self.buf
        }
    }

    impl<'a> Decoder<'a> for ClaimDecoder<'a> {
        #[inline]
        fn get_limit(&self) -> usize {
            self.limit
        }

        #[inline]
        fn set_limit(&mut self, limit: usize) {
            self.limit = limit;
        }
    }

    impl<'a> ClaimDecoder<'a> {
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
        pub fn name(&self) -> [u8; 64] {
            let buf = self.get_buf();
            ReadBuf::get_bytes_at(buf.data, self.offset)
        }

        #[inline]
        pub fn on_behalf_of(&self) -> [u8; 16] {
            let buf = self.get_buf();
            ReadBuf::get_bytes_at(buf.data, self.offset + 64)
        }

        /// REQUIRED enum
        #[inline]
        pub fn yields(&self) -> boolean::Boolean {
            self.get_buf().get_u8_at(self.offset + 80).into()
        }

        #[inline]
        pub fn tenant(&self) -> [u8; 64] {
            if self.acting_version() < 6 {
                return [0_u8; 64];
            }

            let buf = self.get_buf();
            ReadBuf::get_bytes_at(buf.data, self.offset + 81)
        }

        #[inline]
        pub fn client_tag(&self) -> [u8; 16] {
            if self.acting_version() < 6 {
                return [0xff_u8; 16];
            }

            let buf = self.get_buf();
            ReadBuf::get_bytes_at(buf.data, self.offset + 145)
        }

        /// primitive field - 'OPTIONAL' { null_value: '0xffffffffffffffff_u64' }
        #[inline]
        pub fn last_event(&self) -> Option<u64> {
            if self.acting_version() < 6 {
                return None;
            }

            let value = self.get_buf().get_u64_at(self.offset + 161);
            if value == 0xffffffffffffffff_u64 {
                None
            } else {
                Some(value)
            }
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn copies_seq(&self) -> u64 {
            if self.acting_version() < 6 {
                return 0xffffffffffffffff_u64;
            }

            self.get_buf().get_u64_at(self.offset + 169)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn copies_count(&self) -> u32 {
            if self.acting_version() < 6 {
                return 0xffffffff_u32;
            }

            self.get_buf().get_u32_at(self.offset + 177)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn credential_count(&self) -> u16 {
            if self.acting_version() < 7 {
                return 0xffff_u16;
            }

            self.get_buf().get_u16_at(self.offset + 181)
        }

        #[inline]
        pub fn credentials_proof(&self) -> [u8; 32] {
            if self.acting_version() < 7 {
                return [0xff_u8; 32];
            }

            let buf = self.get_buf();
            ReadBuf::get_bytes_at(buf.data, self.offset + 183)
        }
    }
} // end decoder
