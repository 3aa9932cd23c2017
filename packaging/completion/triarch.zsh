#compdef triarch
# zsh completion for triarch(8). The candidates come from `triarch __complete`.

_triarch() {
	local -a lines

	lines=(${(f)"$(${(Q)words[1]/#\~\//$HOME/} __complete "${(@Q)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)"})
	compset -P 1 '--*='
	case $lines[1] in
	:files) _files ;;
	:directories) _files -/ ;;
	*)
		lines=("${(@)lines/$'\t'/:}")
		_describe triarch lines
		;;
	esac
}

if [[ $funcstack[1] = _triarch ]]; then
	_triarch "$@" # autoloaded from fpath
else
	compdef _triarch triarch
fi
