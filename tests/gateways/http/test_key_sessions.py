"""Assignment of sessions to HTTP keys without a user, across configuration changes."""

from seriatim._transport.session_claim import NO_TAG
from seriatim.client._named_sessions import NamedSession
from seriatim.gateways.http.key_sessions import assign_sessions
from seriatim.gateways.http.keys import ApiKey, hash_of


def restart(stored: dict[str, bytes], **secrets: str) -> dict[str, str]:
    """Simulate a gateway start in which each of these keys logs on. Return the name of each key's session."""
    keys = [ApiKey(name=name, hash=hash_of(secret)) for name, secret in secrets.items()]
    sessions = [NamedSession(number, *entry, has_orders=True) for number, entry in enumerate(stored.items(), 1)]
    assigned, unclaimed = assign_sessions(keys, sessions)
    stored |= {assignment.name: assignment.tag for assignment in assigned.values()}
    session_names = {name.removeprefix("http "): assignment.name for name, assignment in assigned.items()}
    assert {session.name for session in unclaimed} == {name for name in stored if "http" in name} - {
        *session_names.values()
    }
    return session_names


def test_a_session_follows_its_key_through_renames_and_replacements_one_at_a_time():
    stored = {"http ann": NO_TAG, "FIX.4.4:DESK->SERIATIM": NO_TAG}
    assert restart(stored, ann="first") == {"ann": "http ann"}
    assert restart(stored, anna="first") == {"anna": "http ann"}
    assert restart(stored, anna="second") == {"anna": "http ann"}
    assert restart(stored, hanna="second") == {"hanna": "http ann"}
    assert restart(stored, both="third") == {"both": "http both"}


def test_keys_that_swap_their_names_keep_their_sessions():
    stored: dict[str, bytes] = {}
    restart(stored, ann="a", bob="b")
    assert restart(stored, ann="b", bob="a") == {"ann": "http bob", "bob": "http ann"}


def test_a_new_key_under_a_former_name_gets_a_new_session_and_keeps_it():
    stored: dict[str, bytes] = {}
    restart(stored, ann="a")
    session_names = restart(stored, ann="new", anna="a")
    assert session_names["anna"] == "http ann" != session_names["ann"]
    assert restart(stored, ann="newer") == {"ann": session_names["ann"]}
