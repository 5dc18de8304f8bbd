// A bust repeats its trade with `busted`. Lists strike out both rows.

/** Marks the trades or executions that were busted. They come newest first; `ids` collects the busted trade ids. */
export function markBusted(entries, ids = new Set()) {
  return entries.map((entry) => {
    if (entry.busted) ids.add(entry.trade_id);
    return !entry.busted && ids.has(entry.trade_id) ? { ...entry, busted: true } : entry;
  });
}
