// The variables to which bash, zsh or dash give a meaning, beyond those that every program reads. The lists come from
// `declare -p` of bash 5.2 and `$parameters` of zsh 5.9. ../env-file/format.external.test.ts tries each name
// that the installed shells know.

/** Reports whether a variable can make a shell that inherits it run code. An unknown value counts as harmless. */
export function controlsShell(name: string, value: string | undefined): boolean {
  if (commandNames.test(name)) return true;
  if (value === undefined) return false;
  if (integerNames.test(name)) return !number.test(value);
  if (promptNames.test(name)) return promptExpansion.test(value);
  // The C library loads a locale from a path.
  return localeNames.test(name) && /^\/|\.\./.test(value);
}

/** Reports whether an assignment in a file that a shell loads can run code, although no shell inherits the name. */
export function controlsLoadingShell(name: string, value: string | undefined): boolean {
  if (searchPathNames.test(name)) return true;
  // Zsh replaces the script's arguments, which a wrapper then runs with `exec "$@"`.
  if (name === 'argv') return true;
  if (value === undefined) return false;
  if (loadedIntegerNames.test(name)) return !number.test(value);
  return name === 'prompt' && promptExpansion.test(value);
}

const listNames = (...alternatives: readonly string[]): RegExp => new RegExp(`^(${alternatives.join('|')})$`);

/** Zsh runs the value, or writes to the file that it names. */
const commandNames = listNames('(READ)?NULLCMD|STTY|FCEDIT|TMPPREFIX');

/** In zsh, each of these arrays is tied to the variable with the upper-case name, so `path=x` replaces `PATH`. */
const searchPathNames = listNames('(cd|f|mail|man|module_)?path|MODULE_PATH');

/**
 * A shell evaluates the value of an integer variable, so `COLUMNS='a[$(command)]'` runs a command despite the quotes.
 * Even a plain word is unsafe, because the shell then evaluates the variable of that name.
 */
const integerNames = listNames(
  'COLUMNS|LINES|SHLVL|FUNCNEST|HISTSIZE|SAVEHIST|KEYTIMEOUT|LISTMAX|LOGCHECK|TRY_BLOCK_(ERROR|INTERRUPT)',
  'ZLE_RPROMPT_INDENT|ERRNO',
  // Zsh evaluates these when it uses them.
  'TMOUT|PERIOD|REPORT(TIME|MEMORY)|DIRSTACKSIZE|BAUD|MENU(SELECT|SCROLL)',
);
const loadedIntegerNames = listNames('E?[UG]ID');
const number = /^-?\d*$/;

/** Zsh's other names for `PS1` to `PS4`, and its further prompts. */
const promptNames = listNames('PROMPT([2-4]|_EOL_MARK)?|RPROMPT2?|RPS[12]|SPROMPT|(LIST|MENU)PROMPT');
/** With the common option `PROMPT_SUBST`, zsh runs the commands in a prompt. It also prints escape sequences. */
const promptExpansion = /[$`]|(?![\t\n\r])\p{Cc}/u;

const localeNames = listNames('LANG|LC_(ALL|COLLATE|CTYPE|MESSAGES|MONETARY|NUMERIC|TIME)');
