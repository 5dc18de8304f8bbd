"""The CSV file of `seriatim admin customer ... --from`."""

from pathlib import Path

import pytest

from seriatim.errors import ConfigError
from seriatim.tools.commands.admin.customer_file import read_customers


def read(folder: Path, text: str, has_keys: bool = False) -> list[tuple[str, str]]:
    (path := folder / "customers.csv").write_text(text)
    return read_customers(path, has_keys=has_keys)


@pytest.mark.parametrize(
    "text",
    [
        ",customer\n0,c1\n",
        "\tcustomer\n0\tc1\n",
        "customer,\nc1,\n",
        "customer\nc1,\n",
        "Customer export\n\ncustomer,name\nc1,Al\n",
        "Customer export\ncustomer\nc1\n",
        "sep=;\nticket;Customer ID\n'#4711 fraud;c1",
    ],
)
def test_only_the_customer_column_is_read(tmp_path: Path, text: str):
    assert read(tmp_path, text) == [("c1", "")]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("ticket,customer\n#4711 fraud,c1\nx,c2\n", "line 2.*comment"),
        ("customer\n# c1\nc2\n", "line 2.*not a customer's name"),
        ("Customer ID,Customer\nc1,Smith\n", "ambiguous.*'Customer ID' and 'Customer'"),
        ("Customer name\nSmith\n", "no column for the customer"),
        ("Customer:,Acme\nname,customer\nAl,c1\n", "line 2.*second header"),
        ("c1\ncustomer\nd1\n", "line 1 may be a row"),
        ("id,role\nc1,customer\nc2,staff\n", "line 1 may be a row"),
        ("customer\nc1,Al\n", "line 2: 2 cells"),
    ],
)
def test_an_ambiguous_file_is_refused(tmp_path: Path, text: str, message: str):
    with pytest.raises(ConfigError, match=message):
        read(tmp_path, text)


@pytest.mark.parametrize(
    ("cause", "names"),
    [
        ("comment", "#1001"),
        ("header", "customer"),
        ("spreadsheet", "1001.0 1,001 1'001 1E+15 1e+15 1/2/2026 TRUE #N/A #REF!"),
        ("missing value", r"NULL nan None <NA> \N"),
        ("not split", "c1;Al =A1"),
    ],
)
def test_a_doubtful_name_is_refused_unless_it_is_marked_as_text(tmp_path: Path, cause: str, names: str):
    for name in names.split():
        with pytest.raises(ConfigError, match=f"line 3.*{cause}"):
            read(tmp_path, f'customer\nc1\n"{name}"\n')
        assert read(tmp_path, f'customer\n"\'{name}"\n') == [(name, "")]


def test_ordinary_names_need_no_mark(tmp_path: Path):
    names = ["007", "1e15", "a.b@example.com", "o'neil", "nancy", "customer1", "12-345"]
    assert read(tmp_path, "\n".join(["customer", *names])) == [(name, "") for name in names]


def test_a_key_in_place_of_its_hash_is_not_quoted(tmp_path: Path):
    assert read(tmp_path, f"customer,hash\nc1,{'AB' * 32}\n", has_keys=True) == [("c1", "ab" * 32)]
    with pytest.raises(ConfigError, match=r"line 2.*SHA-256") as caught:
        read(tmp_path, "customer,hash\nc1,secret\n", has_keys=True)
    assert "secret" not in str(caught.value)
