// Follows the guides in docs/start as a reader with several terminals does.
// The network and PID namespaces are new, so the guides' ports are free, and no process outlives the test.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { waitTimeoutMs } from '../support/wait.ts';
import { docCommandEnv, getBlockScript, listBlocks, type PageBlock } from './page-commands.ts';
import { addSampleCheck, quote } from './sample-output.ts';

/** An installation has a new home directory, but reuses the packages that npm and pnpm have downloaded. */
export const packageCaches: NodeJS.ProcessEnv = {
  npm_config_userconfig: join(homedir(), '.npmrc'),
  npm_config_cache: join(homedir(), '.npm'),
  XDG_CACHE_HOME: join(homedir(), '.cache'),
  XDG_DATA_HOME: join(homedir(), '.local/share'),
};

/** A terminal is a process group with a log file. */
const terminalFunctions = `exec 2>&1
set -euo pipefail
declare -A terminals
trap '[ $? = 0 ] || tail -v -n 20 "$TMPDIR"/*.terminal' EXIT
start_in() { set -m; (cd; exec bash -eo pipefail -c "$2") >> "$TMPDIR/$1.terminal" 2>&1 & terminals[$1]=$!; set +m; }
press_ctrl_c() { kill -INT -- "-\${terminals[$1]}"; wait "\${terminals[$1]}" || true; cat "$TMPDIR/$1.terminal"; : > "$TMPDIR/$1.terminal"; }
await_output() {
  local deadline=$((SECONDS + ${waitTimeoutMs / 1_000}))
  until bash -c "$2" &> /dev/null || ((SECONDS > deadline)) || ! kill -0 "\${terminals[$1]}"; do sleep 0.3; done
  bash -c "$2"
  : > "$TMPDIR/$1.terminal"
}
answer() {
  timeout ${waitTimeoutMs / 1_000} sh -c 'until grep -qs "$0" "$TMPDIR/screen"; do sleep 0.1; done' "$1"
  echo "$2"
}
type_password() {
  rm -f "$TMPDIR/screen"
  {
    [ -z "$2" ] || answer 'Your name' "$2"
    answer 'New password' example-password
    answer 'Repeat it' example-password
  } | script -qefc "$1" "$TMPDIR/screen"
}`;

/** The steps that a page gives in prose. */
const proseStep = /(Press Ctrl-C in the terminals? "[^.\n]*"|the terminal "[^"]+" shows[^`]*```text\n[^`]*```)/;

/** Reads the pages in the order of their `Next` links. */
export function readGuides(root: string, name = 'first-secret.md'): readonly string[] {
  const page = readFileSync(join(root, 'docs/start', name), 'utf8');
  const next = /^Next: .*\]\(([\w-]+\.md)\)/m.exec(page)?.[1];
  return [page, ...(next === undefined ? [] : readGuides(root, next))];
}

/**
 * Runs the commands of `pages` with an empty home directory, and checks their sample output.
 *
 * @param root - The first working directory: a checkout, or an unpacked server archive.
 * @returns What the commands printed, with the terminals that were stopped.
 */
export async function followGuides(root: string, pages: string, path: string): Promise<string> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'lockstep-start-'));
  const home = join(folder.path, 'home');
  const temporary = join(folder.path, 'tmp');
  const script = join(folder.path, 'script');
  for (const directory of [home, temporary]) mkdirSync(directory, 0o700);
  // PostgreSQL may run as another user.
  chmodSync(folder.path, 0o711);
  chmodSync(temporary, 0o1777);
  const steps = pages
    .replaceAll('/home/you', home)
    .split(proseStep)
    .flatMap((part, at) => (at % 2 === 0 ? listBlocks(part).map(buildBlockStep) : buildProseStep(part)));
  writeFileSync(script, [terminalFunctions, ...steps].join('\n'));
  const isolate = '--dev-bind / / --unshare-net --unshare-pid --proc /proc --die-with-parent'.split(' ');
  const env = { ...docCommandEnv, PATH: path, HOME: home, TMPDIR: temporary, npm_config_update_notifier: 'false' };
  const child = spawn('bwrap', [...isolate, 'bash', script], { cwd: root, env, stdio: ['ignore', 'pipe', 'inherit'] });
  const [output, [code]] = await Promise.all([readText(child.stdout), once(child, 'close')]);
  assert.equal(code, 0, output.slice(-12_000));
  return output;
}

function buildBlockStep(block: PageBlock): string {
  const { text, sample } = block;
  const terminal = /^# In the terminal (".+")/.exec(text)?.[1];
  if (terminal !== undefined) return `start_in ${terminal} ${quote(text)}\n${awaitOutput(terminal, sample)}`;
  if (!sample?.includes('New password')) return getBlockScript(block);
  const name = /^Your name.*: (\w+)$/m.exec(sample)?.[1] ?? '';
  return getBlockScript({ ...block, text: `type_password ${quote(text)} ${quote(name)}` });
}

function buildProseStep(step: string): readonly string[] {
  const [prose = '', sample] = step.split(/```(?:text\n)?/);
  return (prose.match(/"[^"]+"/g) ?? []).map((terminal) =>
    sample === undefined ? `press_ctrl_c ${terminal}` : awaitOutput(terminal, sample),
  );
}

function awaitOutput(terminal: string, sample: string | undefined): string {
  if (sample === undefined) return '';
  return `await_output ${terminal} ${quote(addSampleCheck(`cat "$TMPDIR"/${terminal}.terminal`, sample, undefined))}`;
}
