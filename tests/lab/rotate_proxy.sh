# A short test of all commands of `certs rotate-ca`; sourced after changes.sh. It rotates the front proxy CA of a single master,
# because only the API server restarts for it. test_life_rotate.sh rotates all keys.
# shellcheck shell=bash disable=SC2154 # the variables of lib.sh and cluster.sh

# The API server takes the user's name from a header only if it trusts the client's certificate as a front proxy.
proxy_gets() { # MASTER DIRECTORY STATUS
        [ "$(on_client curl --noproxy '*' -s -m 10 -o /dev/null -w '%{http_code}' --cacert "$cluster_ca" -H 'X-Remote-User: proxied' \
                --cert "$2/front-proxy-client.crt" --key "$2/front-proxy-client.key" "https://${machine_address[$1]}:6443/api")" = "$3" ]
}

expect_proxy_rotation() { # MASTER
        local new=$lab_state/$1/root/etc/kubernetes/pki old=$lab_state/old-proxy

        install -D -m 0600 -t "$old" "$new"/front-proxy-client.{crt,key}
        run "$1" certs rotate-ca front-proxy "${quickly[@]}"
        expect "rotate-ca lets a new front proxy CA issue" exited 0 'the new keys issue'
        expect "the API server still accepts the old client certificate" poll 30 proxy_gets "$1" "$old" 200
        shown=0 run "$1" certs rotate-ca status
        expect "status shows both CAs" exited 0 '^front-proxy +issue +[0-9a-f]{16} +[0-9a-f]{16} ' '^cluster +none '
        run "$1" certs rotate-ca finish "${quickly[@]}"
        expect "finish drops the old CA" exited 0 'only the current keys are accepted'
        expect "the API server rejects the old certificate" poll 30 proxy_gets "$1" "$old" 401
        expect "and accepts the new one" poll 30 proxy_gets "$1" "$new" 200
        run "$1" certs rotate-ca undo "${quickly[@]}"
        expect "undo does not accept a dropped CA again unless it is named" exited 2 'the last rotation is finished'
        run "$1" certs rotate-ca undo front-proxy "${quickly[@]}"
        expect "then it accepts the old CA again" exited 0 'the old keys are still accepted'
        expect "and the old certificate" poll 30 proxy_gets "$1" "$old" 200
}
