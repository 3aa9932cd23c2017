# Sourced after fixture.sh: Debian's sshd with its own keys, configuration and user.
# shellcheck disable=SC2154 # fixture.sh sets dir and here

sshd_cache=${TRIARCH_SSHD_CACHE:-/var/cache/triarch-sshd}

# Unpacks the package, because installing it would start an SSH server on this machine at its next boot. Call it before `isolate`.
fetch_sshd() {
	needs ssh ssh-keygen dpkg-deb
	[ -x "$sshd_cache/usr/sbin/sshd" ] || (
		. "$here/../packages.sh"
		install_missing libwrap0 && rm -rf "$sshd_cache.new" && mkdir -p "$sshd_cache.new" && cd "$sshd_cache.new" &&
			patiently debian_apt bookworm download openssh-server && dpkg-deb -x ./*.deb . && mv -T "$PWD" "$sshd_cache"
	) || { echo "failed to download openssh-server"; exit 1; }
}

# Writes $dir/ssh/config for `ssh -F`.
prepare_ssh() {
	local key
	overlay_etc
	sed -i '/^\(sshd\|tunnel\):/d' /etc/passwd
	printf '%s:*:%s:65534::/:/usr/sbin/nologin\n' sshd 64001 tunnel 64002 >>/etc/passwd
	must mkdir -m 755 /run/sshd "$dir/ssh"
	for key in host user; do must ssh-keygen -q -t ed25519 -N '' -f "$dir/ssh/$key"; done
	must chmod 644 "$dir/ssh/user.pub"
	echo "* $(<"$dir/ssh/host.pub")" >"$dir/ssh/known_hosts"
	printf '%s\n' "HostKey $dir/ssh/host" "AuthorizedKeysFile $dir/ssh/user.pub" 'AllowUsers tunnel' 'AuthenticationMethods publickey' \
		'StrictModes no' 'PidFile none' >"$dir/ssh/sshd_config"
	printf '%s\n' 'User tunnel' "IdentityFile $dir/ssh/user" 'IdentitiesOnly yes' 'IdentityAgent none' 'BatchMode yes' \
		"UserKnownHostsFile $dir/ssh/known_hosts" 'GlobalKnownHostsFile none' 'ExitOnForwardFailure yes' >"$dir/ssh/config"
}

start_sshd() { # NAME
	spawn "$1" "$sshd_cache/usr/sbin/sshd" -D -e -f "$dir/ssh/sshd_config"
	disown
	await_port :22
}
