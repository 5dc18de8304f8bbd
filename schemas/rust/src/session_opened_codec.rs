use crate::*;

pub use decoder::SessionOpenedDecoder;
pub use encoder::SessionOpenedEncoder;

pub use crate::SBE_SCHEMA_ID;
pub use crate::SBE_SCHEMA_VERSION;
pub use crate::SBE_SEMANTIC_VERSION;

pub const SBE_BLOCK_LENGTH: u16 = 62;
pub const SBE_TEMPLATE_ID: u16 = 47;

pub mod encoder {
    use super::*;
    use message_header_codec::*;

    #[derive(Debug, Default)]
    pub struct SessionOpenedEncoder<'a> {
        buf: WriteBuf<'a>,
        initial_offset: usize,
        offset: usize,
        limit: usize,
    }

    impl<'a> Writer<'a> for SessionOpenedEncoder<'a> {
        #[inline]
        fn get_buf_mut(&mut self) -> &mut WriteBuf<'a> {
            &mut self.buf
        }
    }

    impl<'a> Encoder<'a> for SessionOpenedEncoder<'a> {
        #[inline]
        fn get_limit(&self) -> usize {
            self.limit
        }

        #[inline]
        fn set_limit(&mut self, limit: usize) {
            self.limit = limit;
        }
    }

    impl<'a> SessionOpenedEncoder<'a> {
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

        /// primitive field 'nextNumber'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 0
        /// - encodedLength: 8
        /// - version: 0
        #[inline]
        pub fn next_number(&mut self, value: u64) -> &mut Self {
            let offset = self.offset;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'session'
        /// - min value: 0
        /// - max value: 4294967294
        /// - null value: 0xffffffff_u32
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 8
        /// - encodedLength: 4
        /// - version: 0
        #[inline]
        pub fn session(&mut self, value: u32) -> &mut Self {
            let offset = self.offset + 8;
            self.get_buf_mut().put_u32_at(offset, value);
            self
        }

        /// primitive field 'sessionEpoch'
        /// - min value: 0
        /// - max value: 4294967294
        /// - null value: 0xffffffff_u32
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 12
        /// - encodedLength: 4
        /// - version: 0
        #[inline]
        pub fn session_epoch(&mut self, value: u32) -> &mut Self {
            let offset = self.offset + 12;
            self.get_buf_mut().put_u32_at(offset, value);
            self
        }

        /// primitive field 'window'
        /// - min value: 0
        /// - max value: 4294967294
        /// - null value: 0xffffffff_u32
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 16
        /// - encodedLength: 4
        /// - version: 0
        #[inline]
        pub fn window(&mut self, value: u32) -> &mut Self {
            let offset = self.offset + 16;
            self.get_buf_mut().put_u32_at(offset, value);
            self
        }

        /// primitive field 'nextEvent'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 20
        /// - encodedLength: 8
        /// - version: 5
        #[inline]
        pub fn next_event(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 20;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// REQUIRED enum
        #[inline]
        pub fn takes_copies(&mut self, value: boolean::Boolean) -> &mut Self {
            let offset = self.offset + 28;
            self.get_buf_mut().put_u8_at(offset, value as u8);
            self
        }

        /// primitive field 'correlationId'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 29
        /// - encodedLength: 8
        /// - version: 5
        #[inline]
        pub fn correlation_id(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 29;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'nextIn'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 37
        /// - encodedLength: 8
        /// - version: 5
        #[inline]
        pub fn next_in(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 37;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'countsFrom'
        /// - min value: 0
        /// - max value: -2
        /// - null value: 0xffffffffffffffff_u64
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 45
        /// - encodedLength: 8
        /// - version: 5
        #[inline]
        pub fn counts_from(&mut self, value: u64) -> &mut Self {
            let offset = self.offset + 45;
            self.get_buf_mut().put_u64_at(offset, value);
            self
        }

        /// primitive field 'logicVersion'
        /// - min value: 0
        /// - max value: 4294967294
        /// - null value: 0xffffffff_u32
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 53
        /// - encodedLength: 4
        /// - version: 6
        #[inline]
        pub fn logic_version(&mut self, value: u32) -> &mut Self {
            let offset = self.offset + 53;
            self.get_buf_mut().put_u32_at(offset, value);
            self
        }

        /// primitive field 'generation'
        /// - min value: 0
        /// - max value: 4294967294
        /// - null value: 0xffffffff_u32
        /// - characterEncoding: null
        /// - semanticType: null
        /// - encodedOffset: 57
        /// - encodedLength: 4
        /// - version: 6
        #[inline]
        pub fn generation(&mut self, value: u32) -> &mut Self {
            let offset = self.offset + 57;
            self.get_buf_mut().put_u32_at(offset, value);
            self
        }

        /// REQUIRED enum
        #[inline]
        pub fn numbers_stale(&mut self, value: boolean::Boolean) -> &mut Self {
            let offset = self.offset + 61;
            self.get_buf_mut().put_u8_at(offset, value as u8);
            self
        }
    }
} // end encoder

pub mod decoder {
    use super::*;
    use message_header_codec::*;

    #[derive(Clone, Copy, Debug, Default)]
    pub struct SessionOpenedDecoder<'a> {
        buf: ReadBuf<'a>,
        initial_offset: usize,
        offset: usize,
        limit: usize,
        pub acting_block_length: u16,
        pub acting_version: u16,
    }

    impl ActingVersion for SessionOpenedDecoder<'_> {
        #[inline]
        fn acting_version(&self) -> u16 {
            self.acting_version
        }
    }

    impl<'a> Reader<'a> for SessionOpenedDecoder<'a> {
        #[inline]
        fn get_buf(&self) -> &ReadBuf<'a> {
            &self.buf
        }
    }

    impl<'a> Decoder<'a> for SessionOpenedDecoder<'a> {
        #[inline]
        fn get_limit(&self) -> usize {
            self.limit
        }

        #[inline]
        fn set_limit(&mut self, limit: usize) {
            self.limit = limit;
        }
    }

    impl<'a> SessionOpenedDecoder<'a> {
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

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn next_number(&self) -> u64 {
            self.get_buf().get_u64_at(self.offset)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn session(&self) -> u32 {
            self.get_buf().get_u32_at(self.offset + 8)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn session_epoch(&self) -> u32 {
            self.get_buf().get_u32_at(self.offset + 12)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn window(&self) -> u32 {
            self.get_buf().get_u32_at(self.offset + 16)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn next_event(&self) -> u64 {
            if self.acting_version() < 5 {
                return 0xffffffffffffffff_u64;
            }

            self.get_buf().get_u64_at(self.offset + 20)
        }

        /// REQUIRED enum
        #[inline]
        pub fn takes_copies(&self) -> boolean::Boolean {
            if self.acting_version() < 5 {
                return boolean::Boolean::default();
            }

            self.get_buf().get_u8_at(self.offset + 28).into()
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn correlation_id(&self) -> u64 {
            if self.acting_version() < 5 {
                return 0xffffffffffffffff_u64;
            }

            self.get_buf().get_u64_at(self.offset + 29)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn next_in(&self) -> u64 {
            if self.acting_version() < 5 {
                return 0xffffffffffffffff_u64;
            }

            self.get_buf().get_u64_at(self.offset + 37)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn counts_from(&self) -> u64 {
            if self.acting_version() < 5 {
                return 0xffffffffffffffff_u64;
            }

            self.get_buf().get_u64_at(self.offset + 45)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn logic_version(&self) -> u32 {
            if self.acting_version() < 6 {
                return 0xffffffff_u32;
            }

            self.get_buf().get_u32_at(self.offset + 53)
        }

        /// primitive field - 'REQUIRED'
        #[inline]
        pub fn generation(&self) -> u32 {
            if self.acting_version() < 6 {
                return 0xffffffff_u32;
            }

            self.get_buf().get_u32_at(self.offset + 57)
        }

        /// REQUIRED enum
        #[inline]
        pub fn numbers_stale(&self) -> boolean::Boolean {
            if self.acting_version() < 6 {
                return boolean::Boolean::default();
            }

            self.get_buf().get_u8_at(self.offset + 61).into()
        }
    }
} // end decoder
