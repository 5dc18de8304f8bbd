"""Assignment of sessions to HTTP keys without a user, across configuration changes."""

import random

from seriatim._transport.session_claim import NO_TAG
from seriatim.client._named_sessions import NamedSession
from seriatim.gateways.http.key_sessions import KeyChanges, assign_sessions, predecessor_of, tag_of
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


def after_reloads(*steps: dict[str, str], stopped: tuple[int, ...] = ()) -> dict[str, str]:
    """Return each key's session after reloads that the venue has not recorded. Only `ann` has a session."""
    changes = KeyChanges()
    for secrets in ({"ann": "a", "idle": "i"}, *steps):
        changes.add([ApiKey(name=name, hash=hash_of(secret)) for name, secret in secrets.items()])
    session = NamedSession(7, "http ann", tag_of(ApiKey(name="ann", hash=hash_of("a"))), has_orders=False)
    return {name.removeprefix("http "): each.name for name, each in changes.assign([session], stopped)[0].items()}


def test_a_key_is_followed_through_changes_that_are_not_recorded_yet():
    assert after_reloads({"ann": "b"}, {"anna": "b"}) == {"anna": "http ann"}


def test_only_a_key_that_appears_as_a_stopped_one_vanishes_is_its_successor():
    sessions = after_reloads({"anna": "b", "idle": "i"}, {"hanna": "c", "idle": "i"}, stopped=(7,))
    assert {key: predecessor_of(name) for key, name in sessions.items()} == {"hanna": 7, "idle": 0}
    assert after_reloads({}, {"bob": "b"}, stopped=(7,)) == after_reloads({"bob": "b"}) == {"bob": "http bob"}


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


def test_a_wallet_follows_its_secret_even_if_the_venue_has_stored_no_tag():
    changes = KeyChanges()

    def reload(**secrets: str) -> list[str]:
        changes.add([ApiKey(name=name, hash=hash_of(secret)) for name, secret in secrets.items()])
        assigned, _ = changes.assign([], (), changes.affected_tenants([]) & {"http ann"})
        return [name.removeprefix("http ") for name, session in assigned.items() if session.name == "http ann"]

    assert reload(ann="a") == reload(ann="rotated") == ["ann"]
    assert reload() == reload(ann="another's") == []
    assert reload(ann="another's", anna="rotated") == ["anna"]


def test_leaving_the_settled_keys_out_changes_no_assignment(monkeypatch):
    for seed in range(100):
        rng, stored, secrets, quick, whole = random.Random(seed), {}, {}, KeyChanges(), KeyChanges()
        monkeypatch.setattr(whole, "_settled", lambda _: {})
        for _ in range(12):
            name, secret = rng.choice("abcde"), rng.choice("123456 ").strip()
            secrets = {it: each for it, each in secrets.items() if each != secret} | {name: secret}
            keys = [
                ApiKey(name=it, hash=hash_of(each), user="u" * (it + each < "a3"))
                for it, each in secrets.items()
                if each
            ]
            quick.add(keys)
            whole.add(keys)
            if rng.random() < 0.8:
                sessions = [
                    NamedSession(number, *each, has_orders=False) for number, each in enumerate(stored.items(), 1)
                ]
                arguments = sessions, {2}, whole.affected_tenants(sessions) & {"http a", "http b"}
                result = quick.assign(*arguments)
                assert result == whole.assign(*arguments), seed
                assert quick.erased == whole.erased, seed
                stored |= {each.name: each.tag for each in result[0].values() if rng.random() < 0.6}
