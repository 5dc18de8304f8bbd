//! Mutable state of a frozen Python class, for the event loop's hot paths. PyO3's own borrow flag is atomic, which
//! costs more than the rest of a short method.

use pyo3::prelude::*;
use pyo3::{PyTraverseError, PyVisit};
use std::cell::{Ref, RefCell, RefMut};

/// A `RefCell` that the GIL guards. Create and free no Python object while it is borrowed: either may run a finalizer,
/// which may use the same object.
#[derive(Default)]
pub struct GilCell<T>(RefCell<T>);

// SAFETY: every access proves that the thread holds the GIL, which the stable ABI implies, and a guard is not `Send`.
unsafe impl<T: Send> Sync for GilCell<T> {}

impl<T> GilCell<T> {
    #[inline]
    pub fn borrow(&self, _: Python) -> Ref<'_, T> {
        self.0.borrow()
    }

    #[inline]
    pub fn borrow_mut(&self, _: Python) -> RefMut<'_, T> {
        self.0.borrow_mut()
    }

    /// Implements `__traverse__`. While the state is being changed, its objects count as reachable.
    pub fn traverse(
        &self,
        visit: &PyVisit,
        traverse: impl FnOnce(&T, &PyVisit) -> Result<(), PyTraverseError>,
    ) -> Result<(), PyTraverseError> {
        self.0.try_borrow().map_or(Ok(()), |state| traverse(&state, visit))
    }
}
