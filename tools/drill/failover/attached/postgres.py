"""The drill's PostgreSQL sink, which follows the cluster's recorders."""

from seriatim.errors import ConfigError
from seriatim.sinks.passwords import redact

HAS_TABLES = "SELECT to_regclass('seriatim.trades') IS NOT NULL"


def check_database(address: str) -> None:
    """Raise ConfigError unless the database is reachable by the sink and has no sink tables yet."""
    try:
        import psycopg  # noqa: PLC0415 - optional
    except ImportError:
        raise ConfigError("--postgres needs psycopg: pip install 'psycopg[binary]'") from None
    try:
        with psycopg.connect(address) as connection:
            host, is_used = connection.info.host, connection.execute(HAS_TABLES).fetchone() == (True,)
    except psycopg.Error as error:
        raise ConfigError(f"cannot connect to PostgreSQL: {redact(' '.join(str(error).split()), address)}") from None
    if not host.startswith("/"):
        raise ConfigError(
            "the drill's network does not reach TCP ports of this machine; give --postgres the server's Unix socket, "
            "as in postgresql:///drill?host=/var/run/postgresql"
        )
    if is_used:
        raise ConfigError("the database already contains sink tables; give --postgres an empty database")


def read_executions(address: str) -> list[tuple[int, ...]]:
    """The trade id, order id and quantity of each row of the view `executions`."""
    import psycopg  # noqa: PLC0415 - optional

    with psycopg.connect(address) as connection:
        return connection.execute("SELECT trade_id, order_id, quantity::bigint FROM seriatim.executions").fetchall()
