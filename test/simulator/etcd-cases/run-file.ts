import { LockstepError } from '@lockstep/contract/errors';
import { unreadable, valueOf } from './arguments.ts';
import { changeDifference, newChangeState } from './change-cases.ts';
import { Interpreter } from './interpret.ts';
import { lineDifference } from './line-difference.ts';
import { newObservation, observationsIn, type Observation } from './observation.ts';
import { type Case, parseCases } from './parse.ts';
import { quorumDifference } from './quorum-cases.ts';

export type FileResult =
  | { readonly kind: 'passed'; readonly directives: number }
  /** The first directive whose result differs from the expected output. */
  | { readonly kind: 'differs'; readonly line: number; readonly command: string; readonly how: string }
  /** The file is malformed or uses an unsupported feature. */
  | { readonly kind: 'unreadable'; readonly why: string };

type Run = (directive: Case) => string | undefined;

const changeCommands: readonly string[] = ['simple', 'enter-joint', 'leave-joint'];
const quorumCommands: readonly string[] = ['committed', 'vote'];

/**
 * Runs one of etcd-raft's data-driven test files. The first command determines its kind: interaction, configuration
 * change or quorum. Only state is compared, not the text of messages and log lines.
 */
export function runCaseFile(text: string): FileResult {
  let at: Case | undefined;
  try {
    const directives = parseCases(text);
    if (directives.length === 0) throw unreadable('there is no directive');
    const run = runnerOf(directives[0]?.command ?? '');
    for (const directive of directives) {
      at = directive;
      const how = run(directive);
      if (how !== undefined) return { kind: 'differs', line: directive.line, command: directive.command, how };
    }
    return { kind: 'passed', directives: directives.length };
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'invalid-input') {
      const where = at === undefined ? '' : `line ${at.line}: ${at.command}: `;
      return { kind: 'unreadable', why: `${where}${error.message}` };
    }
    if (at === undefined) throw error;
    // The Raft core threw an error, which no test case expects.
    const how = error instanceof Error ? error.message : String(error);
    return { kind: 'differs', line: at.line, command: at.command, how: `unexpected error: ${how}` };
  }
}

function runnerOf(command: string): Run {
  if (quorumCommands.includes(command)) return quorumDifference;
  if (changeCommands.includes(command)) {
    const state = newChangeState();
    return (directive) => changeDifference(directive, state);
  }
  const interpreter = new Interpreter();
  return (directive) => interactionDifference(interpreter, directive);
}

/** Commands that only print state. Their output is compared line by line. */
const stateCommands: readonly string[] = ['status', 'raft-state', 'raft-log', 'compact'];

function interactionDifference(interpreter: Interpreter, directive: Case): string | undefined {
  const { command, args, input } = directive;
  const printed = interpreter.run(directive);
  const expected = directive.expected.map((line) => line.replace('ConfChangeV2', 'ConfChange').trim());
  const isShown = !interpreter.isQuiet && valueOf(args, 'log-level') !== 'none';
  if (!isShown) return lineDifference(refusalsOf(printed), refusalsOf(expected));
  if (stateCommands.includes(command) && input.length === 0)
    return lineDifference(printed.length === 0 ? ['ok'] : printed, expected);
  const statesDiffer = lineDifference(stateLinesOf(printed), stateLinesOf(expected));
  // The log output of `add-nodes` only repeats its arguments, so it is not compared.
  if (statesDiffer !== undefined || command === 'add-nodes') return statesDiffer;
  return observedDifference(interpreter, directive);
}

const refusals: readonly string[] = [
  'raft proposal dropped',
  'v1 conf change can only have one operation and no transition',
];

function refusalsOf(lines: readonly string[]): readonly string[] {
  return lines.filter((line) => refusals.includes(line));
}

/**
 * Returns errors and the lines printed by `status` and `raft-state`. Entries printed by `raft-log` are excluded because
 * they look like those of a Ready.
 */
function stateLinesOf(lines: readonly string[]): readonly string[] {
  return lines.filter((line) => /^\d+: State|^log is empty/.test(line) || refusals.includes(line));
}

function observedDifference(interpreter: Interpreter, directive: Case): string | undefined {
  const expected = observationsIn(directive.expected, Number(directive.args[0]?.key));
  const isTold = interpreter.areConfigurationsTold;
  for (const node of interpreter.nodes) {
    const wanted = shownOf(expected.get(node.id) ?? newObservation(), isTold);
    const difference = lineDifference(shownOf(node.observation, isTold), wanted);
    if (difference !== undefined) return `node ${node.id}: ${difference}`;
  }
  return undefined;
}

/** Formats an observation with one line per item, in a fixed order. */
function shownOf(observation: Observation, areConfigurationsTold: boolean): readonly string[] {
  const { soft, hardState, snapshot, entries, committed, configurations } = observation;
  return [
    ...(soft === undefined ? [] : [soft]),
    ...(hardState === undefined ? [] : [`hard state ${hardState}`]),
    ...(snapshot === undefined ? [] : [`snapshot ${snapshot}`]),
    ...entries.map((entry) => `entry ${entry}`),
    ...committed.map((entry) => `committed ${entry}`),
    ...(areConfigurationsTold ? configurations.map((configuration) => `configuration ${configuration}`) : []),
  ];
}
