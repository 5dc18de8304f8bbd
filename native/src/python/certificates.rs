//! `seriatim._core.certificates`

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod certificates {
    use crate::python::call::detached;
    use cluster::config::{ClusterId, MemberId};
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
}
