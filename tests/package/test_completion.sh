#!/bin/bash
# Completion works in the real bash, zsh and fish: with the installed scripts, and with those of `triarch completion`.
# Level: ci, untimed
# shellcheck source=tests/package/lib.sh
source "$(dirname "$0")/lib.sh"

cmake --install "$build" --prefix "$dir/usr" >/dev/null
share=$dir/usr/share
export PATH=$dir/usr/bin:$PATH HOME=$dir/home
unset XDG_CONFIG_HOME XDG_DATA_HOME ZDOTDIR
mkdir -p "$HOME/tree" "$HOME/.local/share/fish/generated_completions" # or else fish starts to parse all man pages
touch "$HOME/backup.tar" "$HOME/treasure.yaml"
cd "$HOME"

holds "bash: the printed script is the installed one" cmp <(triarch completion bash) "$share/bash-completion/completions/triarch"
holds "zsh: the printed script is the installed one" cmp <(triarch completion zsh) "$share/zsh/site-functions/_triarch"
holds "fish: the printed script is the installed one" cmp <(triarch completion fish) "$share/fish/vendor_completions.d/triarch.fish"

# What is typed before Tab, and the arguments afterwards.
cases=(
	"snap;snapshot"
	"snapshot sa;snapshot save"
	"config images lo;config images load"
	"member repl;member replace"
	"snapshot save --se;snapshot save --seal-to"
	"snapshot list --se;snapshot list --se"
	"vip move --ou;vip move --ou"
	"vip --socket status st;vip --socket status sta"
	"--root tree -v 5 cer;--root tree -v 5 certs"
	"status -o j;status -o json"
	"status --output=j;status --output=json"
	"vip standby of;vip standby off"
	"init phase control-plane sch;init phase control-plane scheduler"
	"init phase certs etcd-se;init phase certs etcd-server"
	"help certs ren;help certs renew"
	"snapshot check bac;snapshot check backup.tar"
	"init --config=trea;init --config=treasure.yaml"
	"config apply -f trea;config apply -f treasure.yaml"
	"init --root tre;init --root tree"
	"init --node-name bac;init --node-name bac"
	"init ;init phase"
)
typed=$(printf '%s\n' "${cases[@]%;*}")
expected=$(printf '%s\n' "${cases[@]#*;}")

check() { # TEXT SETUP SHELL...
	is "$1" "$expected" "$(python3 "$top/tests/package/press_tab.py" "${@:2}" <<<"$typed")"
}

check bash 'source <(triarch completion bash)' bash --norc --noprofile
check "zsh, from fpath" "fpath=($share/zsh/site-functions \$fpath); autoload compinit; compinit -uD" zsh -f
check "zsh, sourced" 'autoload compinit; compinit -uD; source <(triarch completion zsh)' zsh -f
XDG_DATA_DIRS=$share check "fish, from vendor_completions.d" 'set fish_autosuggestion_enabled 0' fish
exit "$failed"
