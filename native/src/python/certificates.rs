//! `seriatim._core.certificates`: creating and checking the certificates of cluster members and gateways.

use super::error::exception;
use gateways_io::tls::{Pems, ServerTls};
use pyo3::prelude::*;
use sequencer_io::error::Error;

/// Replaces the TLS settings of a gateway's native ports.
pub(super) fn replace_tls(py: Python<'_>, tls: Option<&ServerTls>, pems: &Pems) -> PyResult<()> {
    let tls = tls.ok_or_else(|| exception("ConfigError", ("adding [tls] needs a restart",)))?;
    py.detach(|| tls.replace(pems)).map_err(config_error)
}

fn config_error(error: Error) -> PyErr {
    exception("ConfigError", (error.message,))
}

#[pymodule(submodule)]
pub mod certificates {
    use crate::python::call::detached;
    use aeron_tls::settings;
    use cluster::config::{ClusterId, MemberId};
    use pyo3::exceptions::PyValueError;
    use pyo3::prelude::*;
    use sequencer_io::error::{Code, Error};
    use x509::signing::{self, Signer};
    use x509::verifier::Verifier;

    #[pyfunction]
    fn generate(py: Python<'_>, cluster_id: ClusterId, member_ids: Vec<MemberId>) -> PyResult<Vec<(String, String)>> {
        detached(py, || {
            let (authority, members) = cluster_io::peers::certificates::generate(&cluster_id, &member_ids)
                .map_err(|error| Error::new(Code::InvalidArgument, format!("cannot create certificates: {error}")))?;
            let identities = std::iter::once(authority).chain(members);
            Ok(identities.map(|identity| (identity.certificate_pem, identity.key_pem)).collect())
        })
    }

    fn invalid(error: impl ToString) -> PyErr {
        PyValueError::new_err(error.to_string())
    }

    #[pyclass(frozen, get_all, module = "seriatim._core.certificates")]
    pub struct Certificate {
        der: Vec<u8>,
        not_after_s: i64,
        common_name: String,
        names: Vec<String>,
        subject: Vec<u8>,
        issuer: Vec<u8>,
        public_key: Vec<u8>,
        renewal: Option<(u64, u64)>,
        is_root: bool,
    }

    #[pyfunction]
    fn parse(pem: &[u8]) -> Vec<Certificate> {
        let convert = |der: Vec<u8>| {
            let x509::fields::Certificate {
                not_after_s,
                common_name,
                names,
                subject,
                issuer,
                public_key,
                renewal,
                is_root,
                ..
            } = x509::fields::Certificate::parse(&der)?;
            Some(Certificate { der, not_after_s, common_name, names, subject, issuer, public_key, renewal, is_root })
        };
        settings::certificates(pem).unwrap_or_default().iter().filter_map(|der| convert(der.to_vec())).collect()
    }

    #[pyfunction]
    fn trusts(py: Python<'_>, authorities_pem: &[u8], chain_pem: &[u8]) -> Option<bool> {
        let chain = settings::certificates(chain_pem).unwrap_or_default();
        py.detach(|| Verifier::new(authorities_pem).map_or(Some(false), |verifier| verifier.verdict(&chain)))
    }

    #[pyfunction]
    fn refusal(
        py: Python<'_>,
        ca_pem: &[u8],
        chain_pem: &[u8],
        name: &str,
        expiry_cutoff_s: Option<u64>,
    ) -> Option<String> {
        let checked = py.detach(|| {
            let mut verifier = Verifier::new(ca_pem).map_err(|error| format!("the CA file cannot be used: {error}"))?;
            verifier.expiry_cutoff_s = expiry_cutoff_s;
            verifier.check(chain_pem, name)
        });
        checked.err()
    }

    #[pyfunction]
    fn public_key(key_pem: &[u8]) -> PyResult<Vec<u8>> {
        signing::public_key(key_pem).map_err(invalid)
    }

    #[pyfunction]
    fn request(common_name: &str, names: Vec<String>) -> PyResult<(String, String)> {
        signing::request(common_name, names).map_err(invalid)
    }

    #[pyfunction]
    fn sign(
        issuer: (String, String),
        request_pem: &str,
        common_name: &str,
        names: Vec<String>,
        renewal: Option<(u64, (u64, u64))>,
    ) -> PyResult<Vec<u8>> {
        let params = signing::leaf_params(common_name, names).map_err(invalid)?;
        signer(&issuer)?.sign(request_pem.as_bytes(), params, renewal).map_err(invalid)
    }

    #[pyfunction]
    fn cross_sign(issuer: (String, String), authority_pem: &str) -> PyResult<Vec<u8>> {
        signer(&issuer)?.cross_sign(authority_pem.as_bytes()).map_err(invalid)
    }

    fn signer((chain, key): &(String, String)) -> PyResult<Signer> {
        Signer::new(chain.as_bytes(), key.as_bytes()).map_err(invalid)
    }
}
