import { type Command, defineCommand } from "../common/command.ts";
import { parseChoice } from "../options.ts";
import { print } from "../output.ts";

const HELP = `Prints the script with which a shell completes commands, options, contexts, namespaces, clusters and services.

Usage: causeway completion bash|zsh|fish

  bash   add to ~/.bashrc:                   source <(causeway completion bash)
  zsh    add to ~/.zshrc, after compinit:    source <(causeway completion zsh)
  fish   add to ~/.config/fish/config.fish:  causeway completion fish | source

\`kubectl causeway\` needs only kubectl's own completion, from kubectl 1.26 on.`;

/** Each script passes the words up to the cursor to `causeway __complete`: see `candidates.ts` for its output. */
const SCRIPTS = {
  bash: `_causeway() {
  local line=\${COMP_LINE:0:COMP_POINT} words candidate
  # COMP_WORDS is also split at = and :, which occur in options and in the names of contexts.
  read -ra words <<< "$line"
  [[ $line == *' ' ]] && words+=('')
  local current=\${words[\${#words[@]} - 1]}
  [[ $current == -*=* ]] && current=\${current#*=}
  # bash replaces only $2, the end of the current word.
  local kept=\${current%"$2"}
  COMPREPLY=()
  while IFS= read -r candidate; do
    case $candidate in
      :0) compopt -o default 2> /dev/null ;;
      :4) ;;
      *)
        candidate=\${candidate%%$'\\t'*}
        printf -v candidate %q "\${candidate#"$kept"}"
        COMPREPLY+=("\${candidate//\\\\,/,}")
        ;;
    esac
  done < <("$1" __complete "\${words[@]:1}" < /dev/null 2> /dev/null)
}
complete -F _causeway causeway`,
  zsh: `#compdef causeway
_causeway() {
  local -a lines
  lines=("\${(@f)$("\${words[1]}" __complete "\${(@Q)words[2,CURRENT]}" < /dev/null 2> /dev/null)}")
  compset -P 1 '-*='
  if [[ \${lines[-1]} == :0 ]]; then
    _files
  else
    lines=("\${(@)lines[1,-2]//:/\\\\:}")
    lines=("\${(@)lines//$'\\t'/:}")
    _describe causeway lines
  fi
}
if [[ \${funcstack[1]} == _causeway ]]; then _causeway; else compdef _causeway causeway; fi`,
  fish: `function __causeway_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l flag (string match -r -- '^-[^=]*=' "$current")
    set -l lines ($words[1] __complete $words[2..] "$current" < /dev/null 2> /dev/null)
    if test "$lines[-1]" = :0
        set lines (__fish_complete_path (string replace -r -- '^-[^=]*=' '' "$current")) :0
    end
    for line in $lines[1..-2]
        printf '%s\\n' "$flag$line"
    end
end
complete -c causeway -f -a '(__causeway_complete)'`,
} as const;
const SHELLS = ["bash", "zsh", "fish"] as const;

export const command: Command = defineCommand({
  kind: "task",
  help: HELP,
  options: {},
  operand: { name: "shell", completion: SHELLS },
  async run(_session, _values, shell) {
    print(SCRIPTS[parseChoice("The shell", shell, SHELLS)]);
    return "ok";
  },
});
