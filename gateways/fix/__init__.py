"""The FIX gateway, and a FIX client for tests and scripts.

`gateway` runs the native loops (`native_gateway`), whose core is in `src/`. `settings`, `hours` and `admission` decide
which clients may log on and when, and `status` reports their state. `drop_copies` and the operator's `operations`
work from the venue's `session_list`. `client` and `message` are the initiator side.
"""

from typing import TYPE_CHECKING

from seriatim._common.deferred import lazy_exports

if TYPE_CHECKING:
    from seriatim.gateways.fix.admission import Admit, Logon, NotAdmitted
    from seriatim.gateways.fix.gateway import FixGateway
    from seriatim.gateways.fix.settings import Counterparty, FixConfig, read_config

__all__ = ["Admit", "Counterparty", "FixConfig", "FixGateway", "Logon", "NotAdmitted", "read_config"]

__getattr__, __dir__ = lazy_exports(  # a client needs none of the gateway's imports
    globals(),
    dict.fromkeys(("Admit", "Logon", "NotAdmitted"), "seriatim.gateways.fix.admission")
    | dict.fromkeys(("Counterparty", "FixConfig", "read_config"), "seriatim.gateways.fix.settings")
    | {"FixGateway": "seriatim.gateways.fix.gateway"},
)
