"""A notebook about one trading day. VS Code, PyCharm and Jupytext run its `# %%` cells; it also runs as a script:

pip install 'seriatim[query]'
JOURNAL=my-journal python examples/journal_notebook.py
"""

# %% Open the journal. It may be live: its end is fixed here, so that all cells see the same commands.
import os

import duckdb

import seriatim

journal = seriatim.open_journal(os.environ.get("JOURNAL", "my-journal"))
trades, quotes, instruments = journal.trades, journal.quotes, journal.instruments  # DuckDB finds them by name
duckdb.sql("SET TimeZone = 'UTC'")
print(journal)

# %% Leave out busts and their trades. `current_id` identifies an instrument across amendments and renames.
valid = duckdb.sql("""
SELECT trades.*, current_id, current_symbol FROM trades JOIN instruments USING (instrument)
ANTI JOIN (SELECT trade_id FROM trades WHERE quantity < 0) USING (trade_id)
""")

# %% Which instrument traded most?
totals = duckdb.sql("SELECT current_id, current_symbol, sum(quantity) FROM valid GROUP BY ALL ORDER BY 3 DESC")
current_id, symbol, volume = totals.fetchall()[0]
print(f"{symbol} traded most: {volume.normalize():f}")

# %% Its ten-minute bars.
BARS = """
SELECT strftime(time_bucket(INTERVAL 10 minutes, time), '%Y-%m-%d %H:%M') AS start, min(price) AS low,
       max(price) AS high, round(sum(price * quantity) / sum(quantity), 4) AS vwap, sum(quantity) AS volume
FROM valid WHERE current_id = $id GROUP BY start ORDER BY start
"""
duckdb.sql(BARS, params={"id": current_id}).show()

# %% What did the takers pay? Compare each trade with the mid price before its command.
COSTS = """
SELECT if(aggressor = 'buy', buy_user, sell_user) AS taker, count(*) AS trades,
       round(avg(abs(price - (bid_price + ask_price) / 2)), 4) AS mean_distance_from_mid
FROM valid ASOF JOIN quotes ON valid.instrument = quotes.instrument AND valid.seq > quotes.seq
WHERE aggressor IS NOT NULL AND current_id = $id GROUP BY taker ORDER BY taker
"""
duckdb.sql(COSTS, params={"id": current_id}).show()

# %% The command that traded most, and the book just before it.
LARGEST = """
SELECT seq, instrument, sum(quantity) AS quantity,
       first(if(aggressor = 'buy', sell_order_id, buy_order_id) ORDER BY event DESC)
FROM valid WHERE aggressor IS NOT NULL AND current_id = $id GROUP BY ALL ORDER BY quantity DESC, seq LIMIT 1
"""
seq, instrument, quantity, last_maker = duckdb.sql(LARGEST, params={"id": current_id}).fetchall()[0]
print(f"seq {seq} traded {quantity.normalize():f}")
print(journal.at(seq - 1).book(instrument, depth=5))

# %% The last order that it traded with: how did that one move up its queue?
queue = journal.order(last_maker).queue
duckdb.sql("SELECT seq, price, leaves_quantity, orders_ahead, quantity_ahead FROM queue").show()

# %% What would have happened without that command?
print(journal.diff(journal.without(seq)))
