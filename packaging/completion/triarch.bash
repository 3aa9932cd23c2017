# bash completion for triarch(8). The candidates come from `triarch __complete`.
# shellcheck shell=bash

_triarch() {
	local line=${COMP_LINE:0:COMP_POINT} candidate
	local -a words

	# COMP_WORDS is also split at "=" and ":", so split the line again. Without -r, "a\ b" stays one word.
	# shellcheck disable=SC2162
	IFS=$' \t' read -a words <<<"$line"
	[[ $line != *[^\\][[:blank:]] ]] || words+=("")
	COMPREPLY=()
	while IFS=$'\t' read -r candidate _; do
		case $candidate in
		:files) compopt -o default ;;
		:directories) compopt -o dirnames ;;
		*) COMPREPLY+=("$candidate") ;;
		esac
	done < <("${1/#\~\//$HOME/}" __complete "${words[@]:1}" 2>/dev/null)
}

complete -F _triarch triarch
