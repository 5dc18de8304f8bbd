/* Exports the initialisation function of `seriatim._core`, because the linker hides the Rust library's own symbols. */
#include <Python.h>

PyObject *PyInit_seriatim_core(void);

PyMODINIT_FUNC PyInit__core(void) { return PyInit_seriatim_core(); }
