"""Tables and views of the PostgreSQL sink. Never change a migration; append a new one."""

MIGRATIONS = (
    """
    CREATE TABLE seriatim.place (journal text NOT NULL, seq bigint NOT NULL, index bigint NOT NULL);
    CREATE TABLE seriatim.instruments (
        id bigint PRIMARY KEY, symbol text NOT NULL, tick_size numeric NOT NULL, lot_size numeric NOT NULL
    );
    CREATE TABLE seriatim.orders (
        order_id bigint PRIMARY KEY, seq bigint NOT NULL, time timestamptz NOT NULL,
        session bigint NOT NULL, cl_ord_id numeric(20) NOT NULL, instrument bigint NOT NULL, account bigint NOT NULL,
        side smallint NOT NULL, ord_type smallint NOT NULL, time_in_force smallint NOT NULL,
        price bigint, quantity bigint NOT NULL, left_to_trade bigint NOT NULL,
        filled bigint NOT NULL DEFAULT 0, value numeric NOT NULL DEFAULT 0, cancel_reason smallint
    );
    CREATE INDEX orders_open ON seriatim.orders (instrument, session) WHERE left_to_trade > 0;
    CREATE TABLE seriatim.trades (
        trade_id bigint PRIMARY KEY, seq bigint NOT NULL, time timestamptz NOT NULL, instrument bigint NOT NULL,
        price bigint NOT NULL, quantity bigint NOT NULL, buy_order bigint NOT NULL, sell_order bigint NOT NULL,
        busted boolean NOT NULL DEFAULT false
    );
    CREATE INDEX trades_by_time ON seriatim.trades (time);
    CREATE TABLE seriatim.positions (
        session bigint, account bigint, instrument bigint, lots bigint NOT NULL,
        PRIMARY KEY (session, account, instrument)
    );
    CREATE VIEW seriatim.open_orders AS
        SELECT order_id, time, session, account, symbol, CASE side WHEN 1 THEN 'buy' ELSE 'sell' END AS side,
            price * tick_size AS price, left_to_trade * lot_size AS quantity, filled * lot_size AS filled
        FROM seriatim.orders JOIN seriatim.instruments ON id = instrument WHERE left_to_trade > 0;
    CREATE VIEW seriatim.executions AS
        SELECT trade_id, trades.time, order_id, session, account, symbol,
            CASE side WHEN 1 THEN 'buy' ELSE 'sell' END AS side,
            trades.price * tick_size AS price, trades.quantity * lot_size AS quantity, busted
        FROM seriatim.trades
        CROSS JOIN LATERAL (VALUES (buy_order), (sell_order)) AS sides (order_id)
        JOIN seriatim.orders USING (order_id)
        JOIN seriatim.instruments ON id = trades.instrument;
    CREATE VIEW seriatim.daily_volume AS
        SELECT (time AT TIME ZONE 'UTC')::date AS day, symbol, count(*) AS trades, sum(quantity * lot_size) AS quantity,
            sum(price * tick_size * quantity * lot_size) AS value
        FROM seriatim.trades JOIN seriatim.instruments ON id = instrument WHERE NOT busted GROUP BY 1, 2;
    """,
    # Corrects two errors of the first schema: a stop without a limit (type 3) had its replaced stop price in `price`,
    # and the quantity of a live order included busted trades.
    """
    ALTER TABLE seriatim.orders ADD COLUMN stop_price bigint;
    UPDATE seriatim.orders SET stop_price = price, price = NULL WHERE ord_type = 3 AND price IS NOT NULL;
    UPDATE seriatim.orders SET quantity = filled + left_to_trade
        WHERE left_to_trade > 0 AND quantity <> filled + left_to_trade;
    CREATE OR REPLACE VIEW seriatim.open_orders AS
        SELECT order_id, time, session, account, symbol, CASE side WHEN 1 THEN 'buy' ELSE 'sell' END AS side,
            price * tick_size AS price, quantity * lot_size AS quantity, filled * lot_size AS filled,
            left_to_trade * lot_size AS "left", stop_price * tick_size AS stop_price
        FROM seriatim.orders JOIN seriatim.instruments ON id = instrument WHERE left_to_trade > 0;
    """,
    # Logical replication needs a primary key on every table that is updated. An operator may have added them already.
    """
    ALTER TABLE seriatim.version DROP CONSTRAINT IF EXISTS version_pkey, ADD PRIMARY KEY (version);
    ALTER TABLE seriatim.place DROP CONSTRAINT IF EXISTS place_pkey, ADD PRIMARY KEY (journal),
        ADD COLUMN epochs text NOT NULL DEFAULT '';
    CREATE TABLE seriatim.busts (
        trade_id bigint, order_id bigint, seq bigint NOT NULL, session bigint NOT NULL, instrument bigint NOT NULL,
        side smallint NOT NULL, price bigint NOT NULL, quantity bigint NOT NULL, PRIMARY KEY (trade_id, order_id)
    );
    """,
    """
    CREATE TABLE seriatim.retirements (instrument bigint PRIMARY KEY, successor bigint);
    CREATE VIEW seriatim.current_instruments AS
        WITH RECURSIVE ids (instrument, current_id) AS (
            SELECT id, id FROM seriatim.instruments
            LEFT JOIN seriatim.retirements ON instrument = id WHERE successor IS NULL
            UNION ALL
            SELECT retirements.instrument, current_id FROM seriatim.retirements JOIN ids ON successor = ids.instrument
        )
        SELECT instrument, current_id, symbol AS current_symbol FROM ids JOIN seriatim.instruments ON id = current_id;
    """,
    # A symbol does not identify an instrument. Of an instrument's ids, the highest is the latest.
    """
    CREATE TABLE seriatim.earlier_trades (
        trade_id bigint PRIMARY KEY, buy_account bigint NOT NULL, sell_account bigint NOT NULL
    );
    CREATE OR REPLACE VIEW seriatim.executions AS
        SELECT trade_id, trades.time, order_id, session, account, symbol,
            CASE side WHEN 1 THEN 'buy' ELSE 'sell' END AS side,
            trades.price * tick_size AS price, trades.quantity * lot_size AS quantity, busted, current_id
        FROM seriatim.trades
        JOIN seriatim.current_instruments USING (instrument)
        CROSS JOIN LATERAL (VALUES (buy_order), (sell_order)) AS sides (order_id)
        JOIN seriatim.orders USING (order_id)
        JOIN seriatim.instruments ON id = trades.instrument;
    CREATE OR REPLACE VIEW seriatim.daily_volume AS
        SELECT day, symbol, trades, quantity, value, current_id FROM (
            SELECT (time AT TIME ZONE 'UTC')::date AS day, current_id, max(id) AS last_id, count(*) AS trades,
                sum(quantity * lot_size) AS quantity, sum(price * tick_size * quantity * lot_size) AS value
            FROM seriatim.trades JOIN seriatim.instruments ON id = instrument
            JOIN seriatim.current_instruments USING (instrument) WHERE NOT busted GROUP BY 1, 2
        ) AS days JOIN seriatim.instruments ON id = last_id;
    """,
    # `funds_at` is null until the funds are known to be complete, because an older sink skips them. From then on its
    # constraint stops an older sink that is still connected.
    """
    ALTER TABLE seriatim.place ADD COLUMN funds_at bigint[],
        ADD CONSTRAINT upgrade_older_sinks CHECK (funds_at = ARRAY[seq, index]);
    ALTER TABLE seriatim.instruments ADD COLUMN base text, ADD COLUMN quote text;
    ALTER TABLE seriatim.trades ADD COLUMN buy_fee numeric, ADD COLUMN sell_fee numeric;
    CREATE TABLE seriatim.assets (asset text PRIMARY KEY, decimals smallint NOT NULL);
    CREATE TABLE seriatim.tenants (owner text PRIMARY KEY, gateway_user text NOT NULL, tenant text NOT NULL);
    CREATE TABLE seriatim.wallets (
        owner text, account bigint, asset text, total numeric NOT NULL, held numeric NOT NULL,
        PRIMARY KEY (owner, account, asset)
    );
    CREATE TABLE seriatim.postings (
        seq bigint, posting bigint, time timestamptz NOT NULL, kind text NOT NULL, owner text NOT NULL,
        account bigint NOT NULL, asset text NOT NULL, amount numeric NOT NULL, balance numeric NOT NULL,
        trade_id bigint, instrument bigint, source text, number bigint, PRIMARY KEY (seq, posting)
    );
    CREATE TABLE seriatim.transfers (
        seq bigint NOT NULL, time timestamptz NOT NULL, kind text NOT NULL, source text, number bigint,
        withdrawal numeric(20), owner text, account bigint, to_owner text, to_account bigint, asset text,
        amount numeric, reject_reason text, session bigint, PRIMARY KEY (source, number)
    );
    CREATE VIEW seriatim.balances AS
        SELECT owner, tenant, account, asset, total, held, total - held AS available
        FROM seriatim.wallets LEFT JOIN seriatim.tenants USING (owner);
    CREATE VIEW seriatim.pending_withdrawals AS
        SELECT seq, time, source, number, owner, tenant, account, asset, amount
        FROM seriatim.transfers LEFT JOIN seriatim.tenants USING (owner)
        WHERE kind = 'withdraw' AND reject_reason IS NULL AND NOT EXISTS (
            SELECT FROM seriatim.transfers AS settlements
            WHERE source = transfers.source AND withdrawal = transfers.number AND reject_reason IS NULL
        );
    CREATE OR REPLACE VIEW seriatim.executions AS
        SELECT trade_id, trades.time, order_id, session, account, symbol,
            CASE side WHEN 1 THEN 'buy' ELSE 'sell' END AS side,
            trades.price * tick_size AS price, trades.quantity * lot_size AS quantity, busted, current_id,
            fee, CASE WHEN fee IS NOT NULL THEN quote END AS fee_asset
        FROM seriatim.trades
        JOIN seriatim.current_instruments USING (instrument)
        CROSS JOIN LATERAL (VALUES (buy_order, buy_fee), (sell_order, sell_fee)) AS sides (order_id, fee)
        JOIN seriatim.orders USING (order_id)
        JOIN seriatim.instruments ON id = trades.instrument;
    """,
)
"""The tables hold ticks and lots; the views convert them to decimal prices and quantities. The table `place` holds the
position in the event log from which the sink continues, and `busts` holds both sides of each bust, so that the bust can
be undone after a restore.
"""
