//! `seriatim._core.certificates`

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod certificates {
    use crate::python::call::detached;
    use cluster::config::{ClusterId, MemberId};
    use cluster_io::peers::check_identity;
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
