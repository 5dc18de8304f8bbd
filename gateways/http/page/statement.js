// The statement in the history view: a row for each posting.

import { amountText, dateAndTimeOf, walletName } from "./format.js";

/** The name of each kind of posting, and its name if the amount was received. */
const KINDS = {
  deposit: ["Deposit"],
  withdrawal: ["Withdrawal"],
  transfer: ["Transfer out", "Transfer in"],
  trade: ["Trade"],
  fee: ["Fee", "Rebate"],
  bust: ["Bust"],
  fee_refund: ["Rebate reversal", "Fee refund"],
};

const reference = ({ instrument, trade_id: trade, source, number }) => `${instrument ?? source} #${trade ?? number}`;

export const STATEMENT_COLUMNS = [
  ["Time", "hint", ({ time }) => dateAndTimeOf(time)],
  ["Reference", "hint", reference],
  ["Type", "", ({ kind, amount }) => KINDS[kind]?.at(amount > 0 ? -1 : 0) ?? kind],
  ["Asset", "", walletName],
  ["Amount", "numeric", ({ amount }) => (amount > 0 ? "+" : "") + amountText(amount)],
  ["Balance", "numeric", ({ total }) => amountText(total)],
];

/** Returns the postings of these entries, newest first, each with the fields of its entry. */
export const postingsOf = (entries) =>
  entries.flatMap((entry) =>
    entry.postings.toReversed().map((posting, index) => ({ ...entry, ...posting, continues: index > 0 })),
  );
