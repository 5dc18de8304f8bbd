#!/bin/sh
# Gathers the licences and notices of what is compiled into a crate's library, from the sources that the build uses:
# Aeron, the linked crates and Rust's standard library. It is a shell script because the jar's build has no Python.
# Usage: licenses.sh CRATE DIRECTORY
set -eu
export LC_ALL=C
crate=$1
mkdir -p "$2"
output=$(cd "$2" && pwd)
cd "$(dirname "$0")/.."

# Prints the directory of each package that a manifest needs on this platform.
package_folders() {
    metadata=$(cargo metadata --locked --format-version 1 --manifest-path "$1" \
        --filter-platform "$(rustc --print host-tuple)") || exit
    printf '%s\n' "$metadata" | grep -o '"manifest_path":"[^"]*' | sed 's|.*":"||; s|/Cargo.toml$||'
}

heading() {
    printf '\n\n======== %s\n' "$1"
}

# Prints each file that is named on the standard input, below its path within the directory $1.
texts() {
    while read -r file; do
        printf '\n-------- %s\n\n' "${file#"$1"/}"
        cat "$file"
    done
}

licence_files() {
    find "$@" -type f \( -iname '*licen[cs]e*' -o -iname 'copying*' -o -iname 'copyright*' -o -iname 'notice*' \) \
        ! -name '*.rs' | sort
}

aeron() {
    folders=$(package_folders native/aeron-source/Cargo.toml)
    folder=$(printf '%s\n' "$folders" | grep /libaeron_driver-sys)/aeron
    heading "Aeron $(cat "$folder/version.txt") (Apache-2.0), with additions to its driver and client"
    grep -rho 'Copyright .*' "$folder/aeron-client/src/main/c" "$folder/aeron-driver/src/main/c" | sort -u
    licence_files "$folder" -maxdepth 1 | texts "$folder"
}

crates() {
    # This project's crates are listed with their paths, so they match no line below.
    linked=$(cargo tree --locked --color never --package "$crate" --edges normal,no-proc-macro --prefix none)
    folders=$(package_folders Cargo.toml)
    printf '%s\n' "$folders" | while read -r folder; do
        name='' version='' licence=''
        while IFS='"' read -r key value _; do # a published manifest begins with the table `package`
            case $key in
            'name = ') name=${name:-$value} ;;
            'version = ') version=${version:-$value} ;;
            'license = ') licence=$value ;;
            esac
        done <"$folder/Cargo.toml"
        package="$name v$version"
        printf '%s\n' "$linked" | grep -Fqx "$package" || continue
        files=$(licence_files "$folder")
        heading "$package ($licence)"
        if [ -n "$files" ]; then
            printf '%s\n' "$files" | texts "$folder"
        elif echo "$licence" | grep -Eqx '(.*(/| OR ))?Apache-2.0((/| OR ).*)?'; then
            echo "The crate has no licence file. It is used under Apache-2.0, whose text is Aeron's LICENSE above."
        else
            echo "error: $package has no licence file to ship. Use a version that has one." >&2
            exit 1
        fi
    done
}

standard_library() {
    folder=$(rustc --print sysroot)/share/doc/rust
    notices=RUST-STANDARD-LIBRARY.html
    heading "The standard library of $(rustc --version) (Apache-2.0 OR MIT)"
    echo "It includes addr2line, adler2, gimli, miniz_oxide and object, which are used under Apache-2.0."
    rm -f "$output/$notices"
    if [ ! -f "$folder/COPYRIGHT-library.html" ]; then # a distribution's Rust may lack it
        echo "warning: the notices of Rust's standard library are not in $folder. Use rustup's Rust to ship them." >&2
        echo "It is used under Apache-2.0, whose text is Aeron's LICENSE above."
        return
    fi
    cp "$folder/COPYRIGHT-library.html" "$output/$notices"
    echo "Its copyright notices are in $notices, which names these licences."
    for file in "$folder"/licenses/*.txt; do
        if grep -Fqw "$(basename "$file" .txt)" "$output/$notices"; then echo "$file"; fi
    done | texts "$folder"
}

{
    echo "The native library contains the following software of other projects."
    aeron
    crates
    standard_library
} >"$output/THIRD-PARTY-NOTICES"
