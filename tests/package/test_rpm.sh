#!/bin/bash
# The RPM package: what rpm says of it, and what its scripts do in a tree of the lab, as which Debian's serves: rpm's database is
# empty there, so nothing that it asks for is found.
# Level: ci, untimed
source "$(dirname "$0")/lib.sh"
[ "$(id -u)" = 0 ] || { echo "needs root"; exit 77; }
tree=$("$top/tests/lab/tree")
[ "${1:-}" = alone ] || { trap - EXIT; rm -r "$dir"; exec unshare --mount --propagation private "$0" alone; }

package RPM
query() { rpm -qp --queryformat "$1" "$file"; }
version=$("$build/triarch" version)
is "name, version, licence, prefixes" "triarch ${version#triarch } Apache-2.0 (none)" \
	"$(query '%{NAME} %{VERSION} %{LICENSE} %{PREFIXES}')"
is "its description" "triarch sets up a highly available Kubernetes control plane. Run triarch init
on the first machine and triarch join on the others. It manages certificates,
static pods and etcd members, and its node agent provides a virtual IP (VIP)
with failover based on VRRP and health checks." "$(query '%{DESCRIPTION}')"
is "what it asks for by name, as Fedora has them" "dbus;libcurl >= 7.74.0;systemd >= 247;" \
	"$(rpm -qp --requires "$file" | grep -v '^/bin/sh$\|^rpmlib\|^rtld\|\.so\.\|^systemd$' | sort -u | tr '\n' ';')"
is "no library by a version that Debian alone gives its symbols" "libcurl.so.4()(64bit)" \
	"$(rpm -qp --requires "$file" | grep libcurl.so)"
is "what it recommends" "chrony;libarchive.so.13()(64bit);libnftables.so.1()(64bit);" "$(rpm -qp --recommends "$file" | tr '\n' ';')"
is "directories of its own alone" "/usr/share/doc/triarch /usr/share/doc/triarch/docs /usr/share/licenses/triarch /usr/share/triarch" \
	"$(query '[%{FILEMODES:perms} %{FILENAMES}\n]' | sed -n 's/^d[^ ]* //p' | grep -v 'build-id\|/triarch/docs/' | xargs)"
is "its completion scripts" "bash-completion/completions/triarch fish/vendor_completions.d/triarch.fish zsh/site-functions/_triarch" \
	"$(rpm -qpl "$file" | sed -En 's,^/usr/share/((bash-completion|fish|zsh)/.*),\1,p' | sort | xargs)"
is "modes and owners" "-rw-r--r-- root:root
-rwxr-xr-x root:root" "$(query '[%{FILEMODES:perms} %{FILEUSERNAME}:%{FILEGROUPNAME}\n]' | grep ^- | sort -u)"

root=$dir/tree/root
mkdir "$dir/tree"
mount -t tmpfs none "$dir/tree"
trap 'umount -R "$dir/tree"; rm -r "$dir"' EXIT
mkdir "$dir"/tree/{upper,work,root}
mount -t overlay none -o "lowerdir=$tree,upperdir=$dir/tree/upper,workdir=$dir/tree/work" "$root"
rpm_in() { rpm --root "$root" --dbpath /var/lib/rpm --nodeps --force-debian "$@"; }
all_files() { (cd "$root" && find etc usr var/lib run -path var/lib/rpm -prune -o -printf '%p %M %U:%G\n' | sort); }
enabled() { (cd "$root/etc/systemd/system" && find . -name 'triarch-*' | sort); }

rpm_in -i "$file" # the first makes users and directories of rpm's own
rpm_in -e triarch
before=$(all_files)
rpm_in -i "$file"
is "its directories" "755 /etc/triarch
700 /var/lib/triarch
600 /run/triarch.lock" "$(chroot "$root" stat -c '%a %n' /etc/triarch /var/lib/triarch /run/triarch.lock)"
holds "its user" chroot "$root" id triarch
is "nothing is enabled" "" "$(enabled)"
rpm_in -e triarch
is "removed: all is as before" "$before" "$(all_files)"

rpm_in -i "$file"
echo config >"$root/etc/triarch/config.yaml"
chmod 0644 "$root/etc/triarch/config.yaml"
systemctl -q --root="$root" enable triarch-agent.service triarch-time.path
wanted=$(enabled)
rpm_in -U --force "$file"
is "an upgrade leaves enabled what was" "$wanted" "$(enabled)"
is "the agent can read the configuration, and others cannot" "640 root:triarch" \
	"$(chroot "$root" stat -c '%a %U:%G' /etc/triarch/config.yaml)"
rpm_in -e triarch
is "removed: nothing is enabled" "" "$(enabled)"
is "the configuration stays" config "$(cat "$root/etc/triarch/config.yaml")"
rpm_in -i "$file"
is "installed again: enabled as before" "$wanted" "$(enabled)"
exit $failed
