#!/bin/sh
# Creates the cluster of compose.cluster.yaml in the working directory, with the gateways' settings, unless they exist.
set -eu
umask 077

[ -e cluster.toml ] || seriatim cluster init . --hosts 127.0.0.1 --recorder-ports 9501 --publisher-ports 9601
# Fixed names, by which the metrics find the members' media drivers.
sed -i 's/^aeron-dir = "cluster-[0-9a-f]*-/aeron-dir = "compose-/' cluster.toml

venue='[venue]
cluster = "cluster.toml"
key-file = "operator.key"'
[ -e fix.toml ] || echo "$venue" >fix.toml
if [ ! -e http.toml ]; then
    seriatim gateway key first >http.key
    printf '%s\n%s\nscopes = ["trade", "operate"]\n' "$venue" "$(tail -n +2 http.key)" >http.toml.new
    mv http.toml.new http.toml
fi
echo "Trading page: http://127.0.0.1:8080, API key $(sed -n '1s/.*: //p' http.key)"
