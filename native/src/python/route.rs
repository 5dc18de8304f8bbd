//! `seriatim._core.route`: the routes to servers, and the channels of a connection on one UDP flow.

use pyo3::prelude::*;

#[pymodule(submodule)]
pub mod route {
    use aeron_io::flow;
    use pyo3::exceptions::PyLookupError;
    use pyo3::prelude::*;

    #[pymodule_export]
    const SHARES_SOCKETS_TYPE_ID: i32 = flow::SHARES_SOCKETS_TYPE_ID;

    #[pyclass(frozen, module = "seriatim._core.route")]
    struct Route(aeron_io::route::Route);

    #[pymethods]
    impl Route {
        #[getter]
        fn channel(&self) -> &str {
            &self.0.channel
        }

        #[getter]
        fn responses(&self) -> &str {
            &self.0.responses
        }

        #[getter]
        fn can_share_socket(&self) -> bool {
            self.0.can_share_socket
        }
    }

    #[pyclass(frozen, module = "seriatim._core.route")]
    struct Resolver(aeron_io::resolver::Resolver);

    #[pymethods]
    impl Resolver {
        #[new]
        fn new(channel: &str) -> Self {
            Self(client_io::resolvers::shared_resolver(channel))
        }

        fn route(&self) -> PyResult<Option<Route>> {
            Ok(self.0.route().transpose().map_err(PyLookupError::new_err)?.map(Route))
        }

        #[getter]
        fn is_slow(&self) -> bool {
            self.0.is_slow()
        }

        fn confirm(&self, in_use: Option<&Route>) {
            self.0.confirm(in_use.map(|route| &route.0));
        }

        fn has_changed(&self, in_use: Option<&Route>) -> bool {
            self.0.has_changed(in_use.map(|route| &route.0))
        }
    }

    #[pyfunction]
    #[pyo3(signature = (request_channel, /))]
    fn response_channel(py: Python<'_>, request_channel: &str) -> PyResult<String> {
        Ok(py.detach(|| aeron_io::route::Route::find(request_channel)).map_err(PyLookupError::new_err)?.responses)
    }

    #[pyfunction]
    fn on_same_flow(response_channel: &str) -> String {
        flow::on_same_flow(response_channel)
    }

    #[pyfunction]
    fn channel_to_source(response_channel: &str, source_identity: &str) -> Option<String> {
        flow::channel_to_source(response_channel, source_identity)
    }
}
