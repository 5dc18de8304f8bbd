//! The few fields of an X.509 certificate (RFC 5280, 4.1) that rustls does not expose.

use rustls::pki_types::CertificateDer;
use yasna::{Tag, construct_der, parse_der};

/// The encoded version field of a version 3 certificate.
pub(crate) const VERSION_3: [u8; 5] = [0xA0, 3, 2, 1, 2];
/// The first byte of the extensions.
const EXTENSIONS_TAG: u8 = 0xA3;
/// Encoded object identifiers.
const BASIC_CONSTRAINTS: [u8; 5] = [6, 3, 85, 29, 19];
const COMMON_NAME: [u8; 5] = [6, 3, 85, 4, 3];
const ORGANIZATIONAL_UNIT: [u8; 5] = [6, 3, 85, 4, 11];
const KEY_USAGE: [u8; 5] = [6, 3, 85, 29, 15];
const SUBJECT_KEY_ID: [u8; 5] = [6, 3, 85, 29, 14];
const AUTHORITY_KEY_ID: [u8; 5] = [6, 3, 85, 29, 35];
const SUBJECT_ALT_NAME: [u8; 5] = [6, 3, 85, 29, 17];
const KEY_ID_TAG: u8 = 0x80;
const DNS_NAME_TAG: u8 = 0x82;
const KEY_CERT_SIGN: u8 = 0x04;
const TRUE: [u8; 3] = [1, 1, 0xFF];
/// Indexes of the fields after the version.
pub(crate) const ALGORITHM: usize = 1;
pub(crate) const ISSUER: usize = 2;
const VALIDITY: usize = 3;
pub(crate) const SUBJECT: usize = 4;
pub(crate) const PUBLIC_KEY: usize = 5;
/// The start of the organizational unit that holds [`Certificate::renewal`].
pub(crate) const RENEWAL_PREFIX: &str = "Seriatim self-renewing ";

/// The unverified fields of a certificate.
pub struct Certificate {
    /// The expiry, in Unix seconds.
    pub not_after_s: i64,
    /// The subject's common name.
    pub common_name: String,
    /// The subject's DNS names.
    pub names: Vec<String>,
    /// The encoded name of the subject.
    pub subject: Vec<u8>,
    /// The encoded name of the issuer.
    pub issuer: Vec<u8>,
    /// The `SubjectPublicKeyInfo`.
    pub public_key: Vec<u8>,
    /// For a self-renewing certificate: the epoch of its authority, and the Unix seconds of its predecessor's issue.
    pub renewal: Option<(u64, u64)>,
    /// True if it names itself as its issuer. An intermediate may share the name, but not the key id (RFC 5280, 6.1).
    pub is_root: bool,
    pub(crate) is_ca: bool,
    /// False if its key usage excludes signing certificates.
    pub(crate) may_sign: bool,
    pub(crate) key_id: Option<Vec<u8>>,
}

impl Certificate {
    /// Returns `None` if the certificate is malformed.
    pub fn parse(der: &[u8]) -> Option<Self> {
        let fields = fields_of(elements(der)?.first()?)?;
        let end = elements(fields.get(VALIDITY)?)?.pop()?;
        let time = parse_der(&end, |reader| Ok(*reader.read_utctime()?.datetime()))
            .or_else(|_| parse_der(&end, |reader| Ok(*reader.read_generalized_time()?.datetime())));
        let subject = fields.get(SUBJECT)?;
        let list = |id: &[u8]| extension(&fields, id).and_then(|value| elements(&value)).unwrap_or_default();
        let names = list(&SUBJECT_ALT_NAME).into_iter().filter(|name| name[0] == DNS_NAME_TAG);
        let key_id = extension(&fields, &SUBJECT_KEY_ID).and_then(|value| content(&value));
        let issuer_key_id = list(&AUTHORITY_KEY_ID).into_iter().find(|part| part[0] == KEY_ID_TAG);
        Some(Self {
            not_after_s: time.ok()?.unix_timestamp(),
            common_name: attribute(subject, &COMMON_NAME).unwrap_or_default(),
            names: names.filter_map(|name| String::from_utf8(content(&name)?.to_ascii_lowercase()).ok()).collect(),
            subject: subject.clone(),
            issuer: fields[ISSUER].clone(),
            public_key: fields.get(PUBLIC_KEY)?.clone(),
            renewal: attribute(subject, &ORGANIZATIONAL_UNIT).and_then(|unit| {
                let (epoch, previous_s) = unit.strip_prefix(RENEWAL_PREFIX)?.split_once(' ')?;
                epoch.parse().ok().zip(previous_s.parse().ok())
            }),
            is_root: *subject == fields[ISSUER] && issuer_key_id.is_none_or(|id| content(&id) == key_id),
            is_ca: list(&BASIC_CONSTRAINTS).first().is_some_and(|flag| *flag == TRUE),
            may_sign: extension(&fields, &KEY_USAGE).is_none_or(|usage| allows_signing(&usage)),
            key_id,
        })
    }
}

/// A bit string begins with the number of its unused bits.
fn allows_signing(key_usage: &[u8]) -> bool {
    matches!(content(key_usage).as_deref(), Some([_, bits, ..]) if bits & KEY_CERT_SIGN != 0)
}

fn extension(fields: &[Vec<u8>], id: &[u8]) -> Option<Vec<u8>> {
    let extensions = elements(&content(fields.last().filter(|field| field[0] == EXTENSIONS_TAG)?)?)?;
    let mut parts = extensions.iter().filter_map(|extension| elements(extension));
    content(parts.find(|parts| parts.first().is_some_and(|first| first == id))?.last()?)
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
pub(crate) fn fields_of(body: &[u8]) -> Option<Vec<Vec<u8>>> {
    let mut fields = elements(body)?;
    if *fields.first()? == VERSION_3 {
        fields.remove(0);
    }
    Some(fields)
}

fn attribute(name: &[u8], id: &[u8]) -> Option<String> {
    let value = |set: &Vec<u8>| content(content(&content(set)?)?.strip_prefix(id)?);
    elements(name)?.iter().find_map(value).map(|text| String::from_utf8_lossy(&text).into_owned())
}

/// Returns a value without its tag and length.
fn content(der: &[u8]) -> Option<Vec<u8>> {
    parse_der(der, |reader| reader.read_tagged_der()).ok().map(|tagged| tagged.value().to_vec())
}

pub(crate) fn elements(sequence: &[u8]) -> Option<Vec<Vec<u8>>> {
    parse_der(sequence, |reader| reader.collect_sequence_of(|element| element.read_der())).ok()
}

pub(crate) fn sequence(elements: &[Vec<u8>]) -> Vec<u8> {
    construct_der(|writer| writer.write_sequence(|list| elements.iter().for_each(|der| list.next().write_der(der))))
}
