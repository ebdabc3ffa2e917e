// The completion scripts. Each passes the words up to the cursor to `lockstep __complete`, which prints one candidate
// on each line, optionally followed by a tab and a description. The line `:files` asks the shell for file names
// instead. In this file, `%{` stands for the shells' `$` and `{`, which a template literal would interpolate.

const bash = String.raw`# bash completion for lockstep
_lockstep() {
  local line=$COMP_LINE words current prefix candidate
  line=%{line:0:COMP_POINT}
  # Bash splits COMP_WORDS at = and :, so split the line here. The x keeps an empty last word.
  IFS=$' \t' read -a words <<<"%{line//[\"\']/}x"
  current=%{words[%{#words[@]}-1]%x}
  words[%{#words[@]}-1]=$current
  prefix=%{current%"%{current##*[=:]}"}
  COMPREPLY=()
  while IFS=$'\t' read -r candidate _; do
    if [[ $candidate == :files ]]; then
      compopt -o default 2>/dev/null
      return 0
    fi
    [[ $candidate == *[/=] ]] && compopt -o nospace 2>/dev/null
    candidate=%{candidate#"$prefix"}
    [[ -n $candidate ]] && printf -v candidate %q "$candidate"
    # Inside an open quote, the shell would run the commands in a name that printf quotes as $'...'.
    [[ $candidate == \$\'* ]] || COMPREPLY+=("$candidate")
  done < <(command lockstep __complete "%{words[@]:1}" 2>/dev/null)
}
complete -F _lockstep lockstep
`;

const zsh = String.raw`#compdef lockstep
_lockstep() {
  local line name
  local -a complete partial
  for line in %{(f)"$(command lockstep __complete "%{(@Q)words[2,CURRENT-1]}" "%{(Q)PREFIX}" 2>/dev/null)"}; do
    if [[ $line == :files ]]; then
      compset -P '-*='
      _files
      return
    fi
    name=%{line%%$'\t'*}
    line=%{%{name//\\/\\\\}//:/\\:}%{%{line#"$name"}/$'\t'/:}
    if [[ $name == *[/=] ]]; then partial+=("$line"); else complete+=("$line"); fi
  done
  (( $#complete + $#partial )) || return 1
  _describe lockstep complete -- partial -S ''
}
if [[ $funcstack[1] == _lockstep ]]; then _lockstep "$@"; else compdef _lockstep lockstep; fi
`;

const fish = String.raw`# fish completion for lockstep
function __lockstep_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct | string unescape)
    set -e words[1]
    set -l candidates (command lockstep __complete $words "$current" 2>/dev/null)
    if test "$candidates" = :files
        set -l prefix (string match -r -- '^-[^=]*=' "$current")
        set candidates "$prefix"(__fish_complete_path (string replace -r -- '^-[^=]*=' '' "$current"))
    end
    string join -- \n $candidates
end
complete -c lockstep -f -a '(__lockstep_complete)'
`;

export const completionScripts: ReadonlyMap<string, string> = new Map(
  Object.entries({ bash, zsh, fish }).map(([shell, script]) => [shell, script.replaceAll('%{', '${')]),
);
