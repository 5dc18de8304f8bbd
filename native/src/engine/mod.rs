//! The layouts of the instrument and order rows that several bindings pass to NumPy.

pub mod instruments;
