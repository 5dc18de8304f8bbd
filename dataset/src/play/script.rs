//! A player's steps as the commands that one session sends to a live venue.

use super::Step;
use crate::encoding::encode;
use engine::command::{CancelOrder, Command, ReduceOrder, ReplaceOrder};
use engine::limits::COMMAND_BODY_BYTES_MAX;
use engine::rows::{CommandRow, NO_PRICE};

/// Commands to send, in order.
#[derive(Default)]
pub struct Script {
    /// The recorded time of each row; 0 for those that set up the books.
    pub times_ns: Vec<i64>,
    /// The commands. A row of kind 0 stands for the next of `bodies`.
    pub rows: Vec<CommandRow>,
    /// Encoded commands that have no row form.
    pub bodies: Vec<Vec<u8>>,
    /// The indexes of the rows that matter only if another trader has interfered, and whose rejects are expected.
    pub precautions: Vec<usize>,
}

impl FromIterator<(i64, Step)> for Script {
    fn from_iter<I: IntoIterator<Item = (i64, Step)>>(steps: I) -> Self {
        let mut script = Self::default();
        for (time_ns, step) in steps {
            if matches!(step, Step::Shrink(_) | Step::End(_)) {
                script.precautions.push(script.rows.len());
            }
            let command = match step {
                Step::New(order, _) => order.into(),
                Step::Replace(replace, _) => Command::Replace(replace),
                // Unlike `ReportExecution`, a reduce needs neither a role nor a recent venue.
                Step::Shrink(reduce) | Step::Reduce(reduce) | Step::Execute(reduce) => Command::Reduce(reduce),
                Step::Cancel(cancel) | Step::End(cancel) => Command::Cancel(cancel),
                Step::Phase(set) => Command::SetPhase(set),
                Step::Report(report, _) => Command::ReportTrade(report),
                // A live venue keeps its own listings, reference prices and trades.
                Step::Listing(_) | Step::Auction(..) | Step::Traded(_) | Step::Bust(_) => continue,
            };
            script.times_ns.push(time_ns);
            script.push(&command);
        }
        script
    }
}

impl Script {
    fn push(&mut self, command: &Command) {
        let row = CommandRow { kind: command.template() as u8, ..CommandRow::default() };
        self.rows.push(match *command {
            Command::New(order) => CommandRow {
                side: order.side.into(),
                ord_type: order.ord_type.into(),
                time_in_force: order.time_in_force.into(),
                instrument: order.instrument,
                cl_ord_id: order.cl_ord_id,
                price: order.price.unwrap_or(NO_PRICE),
                quantity: order.quantity,
                ..row
            },
            Command::Cancel(CancelOrder { orig_cl_ord_id }) => CommandRow { orig_cl_ord_id, ..row },
            Command::Reduce(ReduceOrder { orig_cl_ord_id, quantity }) => CommandRow { orig_cl_ord_id, quantity, ..row },
            Command::Replace(ReplaceOrder { cl_ord_id, orig_cl_ord_id, price, quantity }) => {
                CommandRow { cl_ord_id, orig_cl_ord_id, price, quantity, ..row }
            }
            _ => {
                let mut body = [0; COMMAND_BODY_BYTES_MAX];
                let length = encode(command, &mut body);
                self.bodies.push(body[..length].to_vec());
                CommandRow::default()
            }
        });
    }
}
