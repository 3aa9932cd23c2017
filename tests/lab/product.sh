# A product that a bundle delivers: the manifests in node/product.yaml and their image, in several versions. Sourced after bundles.sh.
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of lib.sh and cluster.sh

product_address=172.18.0.240

# Writes a bundle with that version of the product to a machine. PROGRAMS replaces the directory of the lab's programs.
product_give() { # MACHINE VERSION PATH [MINOR [PROGRAMS]]
        local minor=${4:-$kube_minor} dir=$lab_state/bundles/product-$2 options images

        bundle_ensure "$minor"
        options=(--config "$lab_dir/node/cluster.yaml" --kubernetes-version "$(kube_version_of "$minor")")
        rm -rf "$dir"
        mkdir -p "$dir/manifests"
        sed -E "s/(shop-|invalid\/|swordfish-)v1(\/|$|})/\1v$2\2/; s/^apiVersion: lab.invalid.*/apiVersion: lab.invalid\/v1/" \
                "$lab_dir/node/product.yaml" >"$dir/manifests/shop.yaml"
        [ "$2" = 1 ] || sed -i '/^# Only the first version/,$d' "$dir/manifests/shop.yaml"
        mapfile -t images < <(workstation_triarch config images list "${options[@]}")
        "$lab_dir/images.py" --oci "$dir/images.tar" "$minor" "${images[@]}" lab.invalid/{,"v$2/"}workload:1
        (cd "$dir" && workstation_triarch bundle create --from "${5:-$lab_state/bundles/$minor}" --images images.tar --manifests manifests \
                "${options[@]}" bundle.tar) >"$dir/log" 2>&1 || die "bundle create failed: $(cat "$dir/log")"
        rm -f "$lab_state/$1/root$3"
        if [ -n "${bundle_key:-}" ]; then
                workstation_triarch bundle sign "$dir/bundle.tar" "$lab_state/$1/root$3" --key "$bundle_key" >/dev/null
                rm "$dir/bundle.tar"
        else
                mv "$dir/bundle.tar" "$lab_state/$1/root$3"
        fi
}

product_answers() { # VERSION: to a client outside the cluster
        on_client python3 -c '
import http.client, sys
connection = http.client.HTTPConnection(sys.argv[1], 80, timeout=2)
connection.request("GET", "/")
sys.exit(connection.getresponse().read().split()[0].decode() != sys.argv[2])' "$product_address" "shop-v$1"
}

expect_product() { # VERSION
        wait_until 120 product_answers "$1" || { workload_report; give_up "version $1 of the product answers at its Service address"; }
        say "  ok: version $1 of the product answers at its Service address"
}

has_pinned() { # IMAGE NODE...
        local name

        for name in "${@:2}"; do
                grep -q "^$1 .*pinned=pinned" <(on "$name" ctr -n k8s.io images list) || return 1
        done
}

# Writes an archive with one new image to a machine.
archive_give() { # MACHINE IMAGE PATH
        "$lab_dir/images.py" --oci "$lab_state/$1/root$3" "$kube_minor" "$2"
}
