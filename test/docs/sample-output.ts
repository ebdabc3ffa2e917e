// Compares the output of a block with its sample. The check is plain bash, because blocks also run on machines without
// Node.js.

const duration = '([0-9]+([.][0-9]+)? ?(ms|s|m|h|d|(second|minute|hour|day)s?) ?)+';
const size = '[0-9]+([.][0-9]+)? ?(bytes|[kKMG]?i?B)';
const date = '[0-9]{4}-[0-9]{2}-[0-9]{2}';
const time = '[0-9]{2}:[0-9]{2}(:[0-9]{2}([.][0-9]+)?)?Z?';
const version = '[0-9]+[.][0-9]+[.][0-9]+(-rc[.][0-9]+)?';

/**
 * The parts of a sample that vary between runs, each with the POSIX extended regular expression that the output must
 * match.
 */
const variableParts: readonly (readonly [inSample: string, inOutput: string])[] = [
  ['…', '[^$newline]*'],
  [String.raw`\b([0-9a-f]{2}[:-]){7,}[0-9a-f]{2}\b`, '[0-9a-f:-]+'],
  // An ID has a run of eight letters and digits that is neither a word nor a number.
  [String.raw`[\w-]*(?=[a-zA-Z\d]{8})[a-zA-Z\d]*([a-z][A-Z]|\d[a-zA-Z]|[a-zA-Z]\d)[\w-]*`, '[[:alnum:]_-]{6,}'],
  ...[`${date}(T${time})?`, time, version, duration, size].map(
    (pattern) => [String.raw`(?<![\w.-])${pattern}(?<! )(?!\w|\.\d)`, pattern] as const,
  ),
  [String.raw`(?<![^ (])\d[\d,]*\d(?!\w|\.\d)`, '[0-9,]+'],
];
const variablePart = new RegExp(variableParts.map(([inSample], at) => `(?<part${at}>${inSample})`).join('|'), 'g');

/** Copies a block's output to a file. A marker ends it, because a background process can keep the pipe open. */
const recordOutput = String.raw`record_output() {
  local line
  while IFS= read -r line; do
    if [[ $line == *END-OF-BLOCK ]]; then
      printf %s "${'$'}{line%END-OF-BLOCK}" | tee -a "$1"; mv "$1" "$1.done"; exec cat
    fi
    printf '%s\n' "$line"; printf '%s\n' "$line" >> "$1"
  done
  cat "$1" >&2; rm "$1"
}`;

/**
 * Returns a script that runs `commands` in the current shell, and fails unless their standard output and standard error
 * together match `sample`. It copies both to standard output. test/README.md describes the patterns.
 *
 * @param captureFile - Receives the commands and their output. A mismatch is then noted there, and is no failure.
 */
export function addSampleCheck(commands: string, sample: string | undefined, captureFile: string | undefined): string {
  const matches = sample === undefined ? 'true' : `[[ $lines =~ ^${compileSample(sample)}$ ]]`;
  const report =
    captureFile === undefined
      ? String.raw`${matches} || { printf 'The output:\n%s\ndiffers from the sample:\n%s' "$output" ${quote(sample ?? '')} >&2; exit 1; }`
      : String.raw`local title=output; ${matches} || title=MISMATCH
  printf '=== commands\n%s--- %s\n%s\n' ${quote(commands)} $title "$output" >> ${quote(captureFile)}`;
  // A direct redirection would leave a second descriptor of the pipe open, which a daemon would inherit.
  return String.raw`${recordOutput}
output_file=$(mktemp)
exec 8> >(record_output "$output_file")
{
${commands}
echo END-OF-BLOCK
} >&8 2>&1 8>&-
exec 8>&-
check_output() {
  until [ -e "$1" ]; do sleep 0.01; done
  local newline=$'\n' output=$(cat "$1"; rm "$1")
  local lines=$(sed -E 's/[[:space:]]+/ /g; s/^ //; s/ $//; /^(Waiting: .*[.]{3})?$/d' <<< "$output")$newline
  ${report}
}
check_output "$output_file.done"
`;
}

/** Quotes text as one word of a shell command. */
export const quote = (text: string): string => `'${text.replaceAll("'", String.raw`'\''`)}'`;

/**
 * Literal text is quoted and not escaped, so a test that replaces an address in the script also replaces it in the
 * sample.
 */
function compileSample(sample: string): string {
  const lines = sample.split('\n').map((line) => line.trim().replaceAll(/\s+/g, ' '));
  return lines
    .filter((line) => line !== '')
    .map((line) => (line === '…' ? '(.*$newline)?' : `${compileLine(line)}($newline)`))
    .join('');
}

function compileLine(line: string): string {
  let pattern = '';
  let end = 0;
  for (const { 0: text, index, groups } of line.matchAll(variablePart)) {
    const part = variableParts.find((_part, at) => groups?.[`part${at}`] !== undefined);
    pattern += `${quote(line.slice(end, index))}(${part?.[1]})`;
    end = index + text.length;
  }
  return pattern + quote(line.slice(end));
}
