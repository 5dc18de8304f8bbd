#!/bin/sh
# Fails unless each file of redirects.txt, as compiled into the static library, calls the function that it should.
# Usage: check_redirects.sh LIBRARY
set -eu
list=$(dirname "$0")/redirects.txt
references=$(nm -A -P -u "$1") # lines of `LIBRARY[OBJECT]: SYMBOL U`
status=0
while read -r file macro || [ -n "$file" ]; do
    case $file in '' | '#'*) continue ;; esac
    # CMake names the object FILE.c.o, and the crate cc HASH-FILE.o.
    if ! printf '%s\n' "$references" | grep -Eq "[[-]${file%.c}(\.c)?\.o]: ${macro#*=} U"; then
        echo "error: a redirect matches nothing: Aeron's $file does not call ${macro%=*}." >&2
        status=1
    fi
done <"$list"
if [ $status != 0 ]; then
    echo "Find the call in Aeron's sources and correct its line in $list," \
        "or remove the redirect if its test passes without it. See docs/internals/aeron.md." >&2
fi
exit $status
