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
    use cluster::config::{ClusterId, MemberId};
    use cluster_io::peers::check_identity;
    use gateways_io::client_verifier::ClientVerifier;
    use pyo3::prelude::*;
    use sequencer_io::error::{Code, Error};

    #[pyfunction]
    fn generate(py: Python<'_>, cluster_id: ClusterId, member_ids: Vec<MemberId>) -> PyResult<Vec<(String, String)>> {
        detached(py, || {
            let (authority, members) = cluster_io::peers::certificates::generate(&cluster_id, &member_ids)
                .map_err(|error| Error::new(Code::InvalidArgument, format!("cannot create certificates: {error}")))?;
            let identities = std::iter::once(authority).chain(members);
            Ok(identities.map(|identity| (identity.certificate_pem, identity.key_pem)).collect())
        })
    }

    #[pyfunction]
    fn expiries(pem: &[u8]) -> Vec<(i64, String)> {
        gateways_io::x509::expiries(pem)
    }

    #[pyfunction]
    fn trusts(py: Python<'_>, authorities_pem: &[u8], chain_pem: &[u8]) -> bool {
        py.detach(|| ClientVerifier::new(authorities_pem).is_ok_and(|verifier| verifier.trusts_pem(chain_pem)))
    }

    #[pyfunction]
    fn check_member(cluster_id: ClusterId, member_id: MemberId, pems: [Vec<u8>; 3]) -> PyResult<()> {
        let checked = cluster_io::peers::Credentials::of_member(cluster_id, member_id, pems);
        checked.map(drop).map_err(super::config_error)
    }

    #[pyfunction]
    fn issue(
        py: Python<'_>,
        cluster_id: ClusterId,
        member_id: MemberId,
        ca_pem: Vec<u8>,
        ca_key_pem: Vec<u8>,
    ) -> PyResult<Option<(String, String)>> {
        detached(py, || {
            let key = String::from_utf8_lossy(&ca_key_pem);
            let identity = cluster_io::peers::certificates::issue(&cluster_id, member_id, &key).ok();
            let identity = identity.filter(|identity| check_identity(cluster_id, member_id, &ca_pem, identity).is_ok());
            Ok(identity.map(|identity| (identity.certificate_pem, identity.key_pem)))
        })
    }
}
