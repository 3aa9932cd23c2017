# fish completion for triarch(8). The candidates come from `triarch __complete`.

function __triarch_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l program (string replace -r -- '^~/' "$HOME/" $words[1])
    set -e words[1]
    set -l option (string match -r -- '^--[^=]*=' "$current")
    set -l value (string replace -r -- '^--[^=]*=' '' "$current")
    set -l lines ($program __complete $words "$current" 2>/dev/null)

    switch "$lines[1]"
        case :files
            set lines (__fish_complete_path "$value")
        case :directories
            set lines (__fish_complete_directories "$value")
    end
    for line in $lines
        printf '%s%s\n' "$option" $line
    end
end

complete -c triarch -f -a '(__triarch_complete)'
