//! Direct access to the `__slots__` of a Python class. The `__init__` of a frozen dataclass calls `object.__setattr__`
//! for each field, which takes longer than the engine takes to match the order.

use pyo3::exceptions::{PyAttributeError, PyTypeError};
use pyo3::ffi::{self, PyMemberDef, PyObject};
use pyo3::prelude::*;
use pyo3::types::{PyTuple, PyType};
use std::ffi::CStr;

/// Some of a class's slots, which are addressed by their index in the list of names.
#[pyclass(frozen, module = "seriatim._core.engine")]
pub struct Slots {
    class: Py<PyType>,
    offsets: Vec<isize>,
}

/// An instance of the class of some [`Slots`], or of a subclass.
#[derive(Clone, Copy)]
pub struct Instance<'a, 'py> {
    object: &'a Bound<'py, PyAny>,
    offsets: &'a [isize],
}

impl Slots {
    /// Raises `AttributeError` unless each name is a slot of the class or of a base.
    pub fn of(class: &Bound<PyType>, names: &[impl AsRef<str>]) -> PyResult<Self> {
        let offset = |name: &str| {
            let found = class.mro().iter().find_map(|base| offset_in(base.cast().ok()?, name));
            found.ok_or_else(|| PyAttributeError::new_err(format!("{class} has no slot {name}")))
        };
        let offsets = names.iter().map(|name| offset(name.as_ref())).collect::<PyResult<_>>()?;
        Ok(Self { class: class.clone().unbind(), offsets })
    }

    /// Like [`Slots::of`], for the class `module.class`.
    pub fn import(py: Python, module: &str, class: &str, names: &[&str]) -> PyResult<Self> {
        Self::of(py.import(module)?.getattr(class)?.cast()?, names)
    }

    pub fn class<'py>(&self, py: Python<'py>) -> &Bound<'py, PyType> {
        self.class.bind(py)
    }

    /// Returns access to an object's slots, unless it is of another class.
    #[inline]
    pub fn instance<'a, 'py>(&'a self, object: &'a Bound<'py, PyAny>) -> Option<Instance<'a, 'py>> {
        // SAFETY: both objects are alive. Unlike `isinstance`, this goes by the layout.
        let is_instance = unsafe { ffi::PyObject_TypeCheck(object.as_ptr(), self.class.as_ptr().cast()) } != 0;
        is_instance.then_some(Instance { object, offsets: &self.offsets })
    }

    /// Creates an instance without calling `__init__`. Its slots are empty until `fill` sets them.
    #[inline]
    pub fn create<'py>(
        &self,
        py: Python<'py>,
        fill: impl FnOnce(Instance<'_, 'py>) -> PyResult<()>,
    ) -> PyResult<Bound<'py, PyAny>> {
        // SAFETY: the thread is attached, and the result is a new reference to a zeroed instance, or null.
        let object =
            unsafe { Bound::from_owned_ptr_or_err(py, ffi::PyType_GenericAlloc(self.class.as_ptr().cast(), 0))? };
        fill(Instance { object: &object, offsets: &self.offsets })?;
        Ok(object)
    }
}

#[pymethods]
impl Slots {
    #[new]
    fn new(kind: &Bound<PyType>, names: Vec<String>) -> PyResult<Self> {
        Self::of(kind, &names)
    }

    #[pyo3(signature = (instance, values, /))]
    fn fill(&self, instance: &Bound<PyAny>, values: &Bound<PyTuple>) -> PyResult<()> {
        let invalid = || PyTypeError::new_err(format!("expected a {}, and a value for each slot", self.class));
        let instance = self.instance(instance).filter(|_| values.len() == self.offsets.len()).ok_or_else(invalid)?;
        values.iter().enumerate().for_each(|(index, value)| instance.set(index, value));
        Ok(())
    }
}

impl<'py> Instance<'_, 'py> {
    /// Returns a slot's value, unless it is empty.
    #[inline]
    pub fn get(self, index: usize) -> Option<Bound<'py, PyAny>> {
        // SAFETY: see `address`.
        unsafe { Bound::from_borrowed_ptr_or_opt(self.object.py(), self.address(index).read()) }
    }

    #[inline]
    pub fn set(self, index: usize, value: Bound<'py, PyAny>) {
        // SAFETY: see `address`. The slot takes over the new reference, and gives up the old one.
        drop(unsafe { Bound::from_owned_ptr_or_opt(self.object.py(), self.address(index).replace(value.into_ptr())) });
    }

    /// Returns the address of a slot. It holds an owned reference or null, and the GIL excludes other threads.
    #[inline]
    fn address(self, index: usize) -> *mut *mut PyObject {
        self.object.as_ptr().wrapping_byte_offset(self.offsets[index]).cast()
    }
}

/// Returns the offset of a slot that this class itself declares.
fn offset_in(class: &Bound<PyType>, name: &str) -> Option<isize> {
    // SAFETY: the class is alive. Its table of members is null, or ends with a null name.
    unsafe {
        let table: *const PyMemberDef = ffi::PyType_GetSlot(class.as_type_ptr(), ffi::Py_tp_members).cast();
        let mut members = (0..).map_while(|index| table.wrapping_add(index).as_ref().filter(|it| !it.name.is_null()));
        let member = members.find(|it| CStr::from_ptr(it.name).to_str() == Ok(name))?;
        (member.type_code == ffi::Py_T_OBJECT_EX && member.flags == 0).then_some(member.offset)
    }
}
