import { LockstepError } from '@lockstep/contract/errors';
import { createCaseFileError, getArgValue } from './arguments.ts';
import { runConfChangeDirective, createConfChangeState } from './change-cases.ts';
import { EtcdTestInterpreter } from './interpret.ts';
import { findFirstLineMismatch } from './line-difference.ts';
import { createEmptyStateChanges, parseNodeStateChanges, type NodeStateChanges } from './observation.ts';
import { type TestDirective, parseDataDrivenFile } from './parse.ts';
import { runQuorumDirective } from './quorum-cases.ts';

export type CaseFileResult =
  | { readonly kind: 'passed'; readonly directives: number }
  /** The first directive whose result differs from the expected output. */
  | { readonly kind: 'differs'; readonly line: number; readonly command: string; readonly how: string }
  /** The file is malformed or uses an unsupported feature. */
  | { readonly kind: 'unreadable'; readonly why: string };

type DirectiveRunner = (directive: TestDirective) => string | undefined;

const changeCommands: readonly string[] = ['simple', 'enter-joint', 'leave-joint'];
const quorumCommands: readonly string[] = ['committed', 'vote'];

/**
 * Runs one of etcd-raft's data-driven test files. The first command determines its kind: interaction, configuration
 * change or quorum. Only state is compared, not the text of messages and log lines.
 */
export function runCaseFile(text: string): CaseFileResult {
  let current: TestDirective | undefined;
  try {
    const directives = parseDataDrivenFile(text);
    if (directives.length === 0) throw createCaseFileError('there is no directive');
    const run = createRunner(directives[0]?.command ?? '');
    for (const directive of directives) {
      current = directive;
      const detail = run(directive);
      if (detail !== undefined)
        return { kind: 'differs', line: directive.line, command: directive.command, how: detail };
    }
    return { kind: 'passed', directives: directives.length };
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'invalid-input') {
      const where = current === undefined ? '' : `line ${current.line}: ${current.command}: `;
      return { kind: 'unreadable', why: `${where}${error.message}` };
    }
    if (current === undefined) throw error;
    // The Raft core threw an error, which no test case expects.
    const detail = error instanceof Error ? error.message : String(error);
    return { kind: 'differs', line: current.line, command: current.command, how: `unexpected error: ${detail}` };
  }
}

function createRunner(command: string): DirectiveRunner {
  if (quorumCommands.includes(command)) return runQuorumDirective;
  if (changeCommands.includes(command)) {
    const state = createConfChangeState();
    return (directive) => runConfChangeDirective(directive, state);
  }
  const interpreter = new EtcdTestInterpreter();
  return (directive) => runInteractionDirective(interpreter, directive);
}

/** Commands that only print state. Their output is compared line by line. */
const stateCommands: readonly string[] = ['status', 'raft-state', 'raft-log', 'compact'];

function runInteractionDirective(interpreter: EtcdTestInterpreter, directive: TestDirective): string | undefined {
  const { command, args, input } = directive;
  const printed = interpreter.run(directive);
  const expected = directive.expected.map((line) => line.replace('ConfChangeV2', 'ConfChange').trim());
  const hasOutput = !interpreter.isQuiet && getArgValue(args, 'log-level') !== 'none';
  if (!hasOutput) return findFirstLineMismatch(filterErrors(printed), filterErrors(expected));
  if (stateCommands.includes(command) && input.length === 0)
    return findFirstLineMismatch(printed.length === 0 ? ['ok'] : printed, expected);
  const statesDiffer = findFirstLineMismatch(filterStateLines(printed), filterStateLines(expected));
  // The log output of `add-nodes` only repeats its arguments, so it is not compared.
  if (statesDiffer !== undefined || command === 'add-nodes') return statesDiffer;
  return compareObservations(interpreter, directive);
}

const errorMessages: readonly string[] = [
  'raft proposal dropped',
  'v1 conf change can only have one operation and no transition',
];

function filterErrors(lines: readonly string[]): readonly string[] {
  return lines.filter((line) => errorMessages.includes(line));
}

/** Keeps only error messages and the output of the `status` and `raft-state` commands. */
function filterStateLines(lines: readonly string[]): readonly string[] {
  return lines.filter((line) => /^\d+: State|^log is empty/.test(line) || errorMessages.includes(line));
}

function compareObservations(interpreter: EtcdTestInterpreter, directive: TestDirective): string | undefined {
  const expected = parseNodeStateChanges(directive.expected, Number(directive.args[0]?.key));
  const includeConfigurations = interpreter.logsConfigurations;
  for (const node of interpreter.nodes) {
    const wanted = formatObservation(expected.get(node.id) ?? createEmptyStateChanges(), includeConfigurations);
    const difference = findFirstLineMismatch(formatObservation(node.observation, includeConfigurations), wanted);
    if (difference !== undefined) return `node ${node.id}: ${difference}`;
  }
  return undefined;
}

/** Formats an observation with one line per item, in a fixed order. */
function formatObservation(observation: NodeStateChanges, includeConfigurations: boolean): readonly string[] {
  const { softState: soft, hardState, snapshot, entries, committed, configurations } = observation;
  return [
    ...(soft === undefined ? [] : [soft]),
    ...(hardState === undefined ? [] : [`hard state ${hardState}`]),
    ...(snapshot === undefined ? [] : [`snapshot ${snapshot}`]),
    ...entries.map((entry) => `entry ${entry}`),
    ...committed.map((entry) => `committed ${entry}`),
    ...(includeConfigurations ? configurations.map((configuration) => `configuration ${configuration}`) : []),
  ];
}
