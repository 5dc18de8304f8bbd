//! The encoding of a position's cost in a checkpoint.

use crate::encoding::{Decoder, Encoder};
use engine::command::Decimal;
use engine::position::{CostBasis, SizedBasis};

pub fn write_basis(basis: &CostBasis, out: &mut Encoder) {
    [basis.lots, basis.cost, basis.paid].into_iter().for_each(|value| out.signed(value));
}

pub fn read_basis(input: &mut Decoder) -> Option<CostBasis> {
    Some(CostBasis { lots: input.signed()?, cost: input.signed()?, paid: input.signed()? })
}

pub fn write_sized_basis(sized: &SizedBasis, out: &mut Encoder) {
    for size in sized.sizes {
        out.signed(size.mantissa);
        out.signed(size.exponent);
    }
    write_basis(&sized.basis, out);
}

pub fn read_sized_basis(input: &mut Decoder) -> Option<SizedBasis> {
    let mut size = || Some(Decimal { mantissa: input.signed().filter(|it| *it > 0)?, exponent: input.signed()? });
    Some(SizedBasis { sizes: [size()?, size()?], basis: read_basis(input)? })
}
