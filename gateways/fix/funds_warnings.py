"""Warns when a change of the listed clients strands a firm's funds, or hands them to a new client of that CompID."""

from concurrent.futures import ThreadPoolExecutor

from seriatim._common.log import Log
from seriatim.config import ClientConfig
from seriatim.errors import Disconnected, SeriatimError
from seriatim.gateways.fix.admission import tenant_label
from seriatim.gateways.fix.settings import FixConfig
from seriatim.gateways.tenant_funds import STRANDED, tenant_funds

log = Log("seriatim.fix")

INHERITED = "funds were left under an added client's CompID. Check that it is the same firm"


class FundsWarnings:
    """Looks the funds up in a thread, so that logons do not wait."""

    def __init__(self) -> None:
        self._thread, self._is_closed = ThreadPoolExecutor(1, "seriatim-funds"), False

    def start(self, config: FixConfig) -> None:
        """Check the clients that may have got their user while the gateway was stopped."""
        if labels := [tenant_label(it.comp_id, config.comp_id) for it in config.counterparties if it.user]:
            self._thread.submit(self._warn, config.venue, dict.fromkeys(labels, STRANDED))

    def compare(self, old: FixConfig, new: FixConfig) -> None:
        """Check the clients that have become tenants, or have ceased to be."""
        before, after = _tenants(old), _tenants(new)
        if warnings := dict.fromkeys(before - after, STRANDED) | dict.fromkeys(after - before, INHERITED):
            self._thread.submit(self._warn, new.venue, warnings)

    def close(self) -> None:
        """End the lookups."""
        self._is_closed = True
        self._thread.shutdown(cancel_futures=True)

    def _warn(self, venue: ClientConfig, warnings: dict[str, str]) -> None:
        try:
            for label, funds in tenant_funds(venue, sorted(warnings), self._check_open).items():
                if funds:
                    log.warning(warnings[label], tenant=label, funds=funds)
        except SeriatimError as error:
            if not self._is_closed:
                log.info("the funds of changed clients cannot be looked up", error=str(error))

    def _check_open(self) -> None:
        if self._is_closed:
            raise Disconnected("the gateway is stopping")


def _tenants(config: FixConfig) -> set[str]:
    return {tenant_label(it.comp_id, config.comp_id) for it in config.counterparties if not (it.user or it.disabled)}
