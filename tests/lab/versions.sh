# The versions of Kubernetes in a lab; sourced by lib.sh. Each machine has the programs of a minor version in /opt/kube/MINOR.
#
# Clusters run the default version. Tests of upgrades start from the minor version before it.
#
#   KUBE_BIN_DIR       a directory of programs for the default version; see README.md
#   LAB_BUNDLE         a bundle for the default version, or "download" for that of `triarch bundle create`
#   KUBE_OLD_BIN_DIR   as KUBE_BIN_DIR, for the previous minor version
#   LAB_OLD_BUNDLE     as LAB_BUNDLE, for the previous minor version
#   KUBE_MINORS        further minor versions to install, such as 1.34
#   LAB_MINIMAL        1: install neither the previous minor version nor Helm
# shellcheck shell=bash disable=SC2154,SC2034 # the variables of lib.sh

kube_packaged=1.33
kube_programs=(kubelet kubectl kube-{apiserver,controller-manager,scheduler,proxy})
kube_collected=$(realpath -m "$lab_out/programs/${lab_run##*/}") # copies of the programs from directories and bundles

kube_dir() { # MINOR
        readlink "$lab_run/kube/$1"
}

kube_minors() {
        ls "$lab_run/kube"
}

# Prints the version of the programs in a directory, without a vendor's suffix.
kube_version_in() {
        "$1/kubelet" --version | grep -o ' v[0-9.]*' | cut -c2-
}

kube_version_of() { # MINOR
        [ -e "$lab_run/kube/$1" ] || die "the lab has no Kubernetes $1. Set KUBE_OLD_BIN_DIR or LAB_OLD_BUNDLE"
        kube_version_in "$(kube_dir "$1")"
}

# The version comes from a bundle, whose files are in the subdirectory "bundle". See unpack_bundle.py.
kube_has_bundle() { # MINOR
        [ -d "$lab_run/kube/$1/bundle" ]
}

lab_has_flannel() {
        [ -x "$(kube_dir "$kube_minor")/flanneld" ]
}

# Sets kube_version (v1.33.4), kube_minor (1.33) and kube_old_minor (1.32).
kube_choose() { # VERSION
        kube_version=$1 kube_minor=${1#v}
        kube_minor=${kube_minor%.*}
        kube_old_minor=1.$((${kube_minor#1.} - 1))
}

kube_is_packaged() { # MINOR
        [[ $("$lab_dir/programs" --minors) == *"$1"* ]]
}

# Creates a bundle with the package under test: for its default version, or for the newest release of MINOR that it has digests for.
kube_download_bundle() { # FILE [MINOR]
        local options=() version

        if [ -n "${2:-}" ]; then
                version=$(grep -o "BUNDLE_KUBELET, \"$2\.[0-9]*" "$lab_source/agent/machine/bundle/known_digests.c" | cut -d'"' -f2 | sort -V | tail -n 1) ||
                        die "triarch knows no release of Kubernetes $2"
                options=(--kubernetes-version "v$version")
        fi
        dpkg-deb -x "$TRIARCH_DEB" "$kube_collected/triarch"
        "$kube_collected/triarch/usr/bin/triarch" bundle create "${options[@]}" "$1"
}

# Copies the programs that DIRECTORY lacks from the directory that `programs ARGUMENTS` prints.
kube_complete() { # DIRECTORY ARGUMENTS PROGRAM...
        local name from

        for name in "${@:3}"; do
                [ ! -e "$1/$name" ] || continue
                # shellcheck disable=SC2086 # words
                from=$("$lab_dir/programs" $2) || die "failed to download $name. Put it into KUBE_BIN_DIR or KUBE_OLD_BIN_DIR"
                cp "$from/$name" "$1/"
        done
}

# Fills TARGET with the programs of a bundle, of a directory and of the packages, in this order of preference. MINOR is the
# version that they must have.
kube_collect() { # TARGET DIRECTORY BUNDLE [MINOR]
        local target=$1 bundle=$3 name version

        mkdir -p "$target"
        [ -z "$2" ] || cp -rLT "$2" "$target"
        if [ "$bundle" = download ]; then
                bundle=$target.tar
                kube_download_bundle "$bundle" "${4:-}"
        fi
        [ -z "$bundle" ] || "$lab_dir/unpack_bundle.py" "$bundle" "$target"
        # Programs of different releases must not mix unnoticed, so the packages supply either all or none.
        compgen -G "$target/kube*" >/dev/null || kube_complete "$target" "${4:-$kube_packaged}" "${kube_programs[@]}"
        for name in "${kube_programs[@]}"; do
                [ -x "$target/$name" ] || die "${3:-$2} contains no $name"
        done
        version=$(kube_version_in "$target")
        [[ -z ${4:-} || $version == "v$4".* ]] || die "${3:-$2} has Kubernetes $version, but the previous minor version is $4"
        kube_complete "$target" "$kube_packaged" etcd etcdctl etcdutl coredns
        chmod -R a+rX "$target"
        [[ -z $bundle || ${LAB_MINIMAL:-0} = 0 ]] || return 0 # the demo needs no kubeadm
        name=${version%.*}
        if kube_is_packaged "${name#v}"; then
                kube_complete "$target" "$name" kubeadm
        else
                kube_complete "$target" "kubeadm $version" kubeadm
        fi
}

# Installs the programs. Call it outside the lab, which has no route to a package mirror.
kube_install() {
        local default=$kube_collected/default minor dir minors=${KUBE_MINORS:-}

        rm -rf "$kube_collected"
        if [ -n "${KUBE_BIN_DIR:-}${LAB_BUNDLE:-}" ]; then
                kube_collect "$default" "${KUBE_BIN_DIR:-}" "${LAB_BUNDLE:-}"
        else
                default=$("$lab_dir/programs" "$kube_packaged")
        fi
        kube_choose "$(kube_version_in "$default")"
        mkdir -p "$lab_run/kube"
        ln -s "$default" "$lab_run/kube/$kube_minor"
        if [ "${LAB_MINIMAL:-0}" = 0 ]; then
                minors+=" $kube_old_minor"
                dir=$("$lab_dir/programs" helm)
                ln -s "$dir" "$lab_run/helm"
                if [ -n "${KUBE_OLD_BIN_DIR:-}${LAB_OLD_BUNDLE:-}" ]; then
                        kube_collect "$kube_collected/old" "${KUBE_OLD_BIN_DIR:-}" "${LAB_OLD_BUNDLE:-}" "$kube_old_minor"
                        ln -s "$kube_collected/old" "$lab_run/kube/$kube_old_minor"
                fi
        fi
        for minor in $("$lab_dir/programs" --minors); do
                [[ ! -e $lab_run/kube/$minor && " $minors " == *" $minor "* ]] || continue
                dir=$("$lab_dir/programs" "$minor")
                ln -s "$dir" "$lab_run/kube/$minor"
        done
        echo "$kube_version" >"$lab_run/version"
}

[ ! -s "$lab_run/version" ] || kube_choose "$(cat "$lab_run/version")"
