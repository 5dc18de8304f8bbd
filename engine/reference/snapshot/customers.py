"""The `CUST` and `CRED` sections: customers with their keys, and the aliases and secrets of other owners."""

from seriatim.engine.customers import Customer, CustomerStatus, IssueKey
from seriatim.engine.reference.snapshot.packing import SectionReader, pack
from seriatim.engine.state.credentials import Binding, BindingStatus, Credentials
from seriatim.engine.state.engine_state import EngineState
from seriatim.engine.state.limits import ASSIGNED_ID_MAX, CUSTOMER_KEYS_MAX
from seriatim.engine.state.timetable import name_of
from seriatim.engine.state.validation import is_alias, is_customer_name, is_trader_name, is_valid_key

# `struct` layouts.
CUSTOMER = "16sBII"
KEY = "32sII?"
BINDING = "16sB16s16s"
ALIAS = "16s16sQ"


def write_customers(state: EngineState) -> bytes:
    """Serialise the customers, sorted by name."""
    parts = [pack("Q", state.customer_revision)]
    for name, each in sorted(state.customers.items()):
        parts.append(pack(CUSTOMER, name.encode(), each.status, len(each.keys), len(each.revoked)))
        for key in each.keys:
            rates = key.requests_per_second, key.orders_per_second
            parts.append(pack(KEY, bytes.fromhex(key.key_hash), *rates, key.read_only))
        parts += map(bytes.fromhex, each.revoked)
    return b"".join(parts)


def parse_customers(reader: SectionReader) -> tuple[int, list[Customer]]:
    """Return the revision and the customers."""
    (revision,), customers = reader.take("Q"), list[Customer]()
    while reader.has_remaining:
        padded, status, valid, revoked = reader.take(CUSTOMER)
        name = name_of(padded)
        keys = tuple(
            IssueKey(name, digest.hex(), read_only=read_only, requests_per_second=requests, orders_per_second=orders)
            for digest, requests, orders, read_only in (reader.take(KEY) for _ in range(valid))
        )
        hashes = tuple(reader.take("32s")[0].hex() for _ in range(revoked))
        customers.append(Customer(name, reader.to_enum(CustomerStatus, status), keys, hashes))
    return revision, customers


def read_customers(reader: SectionReader, state: EngineState) -> None:
    """Read and validate the customers."""
    state.customer_revision, customers = parse_customers(reader)
    reader.check(state.customer_revision <= ASSIGNED_ID_MAX, "the revision is out of range")
    keys: list[IssueKey] = []
    for each in customers:
        keys_max = 0 if each.status is CustomerStatus.CLOSED else CUSTOMER_KEYS_MAX
        is_valid = is_customer_name(each.name) and max(len(each.keys), len(each.revoked)) <= keys_max
        reader.check(is_valid, "an invalid customer")
        keys += *each.keys, *(IssueKey(each.name, key_hash) for key_hash in each.revoked)
        state.customers[each.name] = each
    reader.check(len({key.key_hash for key in keys if is_valid_key(key)}) == len(keys), "an invalid or repeated key")


def write_credentials(credentials: Credentials) -> bytes:
    """Serialise the bindings and the aliases, each sorted."""
    bindings = [pack(BINDING, owner.encode(), *each) for owner, each in sorted(credentials.bindings.items())]
    aliases = [pack(ALIAS, *map(str.encode, names), by) for names, by in sorted(credentials.aliases.items())]
    return b"".join(pack("I", len(rows)) + b"".join(rows) for rows in (bindings, aliases))


def parse_credentials(reader: SectionReader) -> Credentials:
    """Read and validate the bindings and the aliases."""
    credentials = Credentials()
    for _ in range(reader.take("I")[0]):
        owner, status, *secrets = reader.take(BINDING)
        credentials.bindings[name_of(owner)] = Binding(reader.to_enum(BindingStatus, status), *secrets)
    for _ in range(reader.take("I")[0]):
        alias, owner, gateway = reader.take(ALIAS)
        reader.check(is_alias(name_of(alias)), "an invalid alias")
        credentials.aliases[name_of(alias), name_of(owner)] = gateway
    owners = {*credentials.bindings, *(owner for _, owner in credentials.aliases)}
    reader.check(all(owner and is_trader_name(owner) for owner in owners), "an invalid owner")
    return credentials
