//! The few fields of an X.509 certificate (RFC 5280, 4.1) that rustls does not expose.

use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use yasna::{Tag, construct_der, parse_der};

/// The encoded version field of a version 3 certificate.
const VERSION_3: [u8; 5] = [0xA0, 3, 2, 1, 2];
/// The first byte of the extensions.
const EXTENSIONS_TAG: u8 = 0xA3;
/// Encoded object identifiers.
const BASIC_CONSTRAINTS: [u8; 5] = [6, 3, 85, 29, 19];
const COMMON_NAME: [u8; 5] = [6, 3, 85, 4, 3];
/// Indexes of the fields after the version.
const VALIDITY: usize = 3;
const SUBJECT: usize = 4;

/// Returns the expiry, in Unix seconds, and the common name of each well-formed certificate in `pem`.
pub fn expiries(pem: &[u8]) -> Vec<(i64, String)> {
    let expiry = |certificate: CertificateDer| {
        let fields = fields_of(elements(&certificate)?.first()?)?;
        let end = elements(fields.get(VALIDITY)?)?.pop()?;
        let time = parse_der(&end, |reader| Ok(*reader.read_utctime()?.datetime()))
            .or_else(|_| parse_der(&end, |reader| Ok(*reader.read_generalized_time()?.datetime())));
        Some((time.ok()?.unix_timestamp(), common_name(fields.get(SUBJECT)?).unwrap_or_default()))
    };
    CertificateDer::pem_slice_iter(pem).map_while(Result::ok).filter_map(expiry).collect()
}

/// A certificate, rewritten as version 3 and without basic constraints. Nothing else differs.
pub(crate) struct RewrittenCertificate {
    pub certificate: CertificateDer<'static>,
    /// Its `TBSCertificate`.
    pub body: Vec<u8>,
    /// The original `TBSCertificate`, which the signature covers.
    pub signed_body: Vec<u8>,
}

impl RewrittenCertificate {
    /// Returns `None` if the certificate is malformed.
    pub fn new(certificate: &[u8]) -> Option<Self> {
        let [signed_body, algorithm, signature] = <[_; 3]>::try_from(elements(certificate)?).ok()?;
        let mut fields = fields_of(&signed_body)?;
        fields.insert(0, VERSION_3.to_vec());
        if let Some(tagged) = fields.pop_if(|field| field.first() == Some(&EXTENSIONS_TAG)) {
            let mut extensions = elements(&content(&tagged)?)?;
            extensions.retain(|extension| !content(extension).is_some_and(|it| it.starts_with(&BASIC_CONSTRAINTS)));
            if !extensions.is_empty() {
                let list = sequence(&extensions);
                fields.push(construct_der(|writer| writer.write_tagged(Tag::context(3), |it| it.write_der(&list))));
            }
        }
        let body = sequence(&fields);
        Some(Self { certificate: sequence(&[body.clone(), algorithm, signature]).into(), body, signed_body })
    }
}

/// Returns the fields of a `TBSCertificate` after its version, which version 1 omits.
fn fields_of(body: &[u8]) -> Option<Vec<Vec<u8>>> {
    let mut fields = elements(body)?;
    if *fields.first()? == VERSION_3 {
        fields.remove(0);
    }
    Some(fields)
}

fn common_name(name: &[u8]) -> Option<String> {
    let value = |set: &Vec<u8>| content(content(&content(set)?)?.strip_prefix(&COMMON_NAME)?);
    elements(name)?.iter().find_map(value).map(|text| String::from_utf8_lossy(&text).into_owned())
}

/// Returns a value without its tag and length.
fn content(der: &[u8]) -> Option<Vec<u8>> {
    parse_der(der, |reader| reader.read_tagged_der()).ok().map(|tagged| tagged.value().to_vec())
}

fn elements(sequence: &[u8]) -> Option<Vec<Vec<u8>>> {
    parse_der(sequence, |reader| reader.collect_sequence_of(|element| element.read_der())).ok()
}

fn sequence(elements: &[Vec<u8>]) -> Vec<u8> {
    construct_der(|writer| writer.write_sequence(|list| elements.iter().for_each(|der| list.next().write_der(der))))
}
