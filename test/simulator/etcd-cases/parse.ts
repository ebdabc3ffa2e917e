import { LockstepError } from '@lockstep/contract/errors';

/** One directive of a data-driven test file: a command with its arguments, input and expected output. */
export interface TestDirective {
  /** Line number of the command, starting at 1. */
  readonly line: number;
  readonly command: string;
  readonly args: readonly DirectiveArg[];
  readonly input: readonly string[];
  readonly expected: readonly string[];
}

/** A directive argument: `key`, `key=value` or `key=(value,value)`. */
export interface DirectiveArg {
  readonly key: string;
  readonly values: readonly string[];
}

/**
 * Parses a test file in the cockroachdb/datadriven format. Each case has a command line, optional input, a `----` line
 * and the expected output.
 *
 * A trailing `\` continues the command line. The output ends at a blank line, unless it is enclosed in double `----`
 * lines.
 */
export function parseDataDrivenFile(text: string): readonly TestDirective[] {
  const lines = text.split(/\r?\n/);
  const cases: TestDirective[] = [];
  let at = 0;
  while (at < lines.length) {
    const first = (lines[at] ?? '').trim();
    if (first === '' || first.startsWith('#')) {
      at += 1;
      continue;
    }
    const line = at + 1;
    let directive = first;
    while (directive.endsWith('\\')) {
      at += 1;
      directive = `${directive.slice(0, -1)} ${(lines[at] ?? '').trim()}`;
    }
    const separator = lines.indexOf('----', at + 1);
    if (separator === -1) throw new LockstepError('invalid-input', `line ${line}: no ---- after the directive`);
    const input = lines.slice(at + 1, separator);
    const isDouble = lines[separator + 1] === '----';
    const begin = separator + (isDouble ? 2 : 1);
    const end = isDouble ? findDoubleSeparator(lines, begin) : findOutputEnd(lines, begin);
    cases.push({ line, ...parseDirective(directive), input, expected: lines.slice(begin, end) });
    at = end + (isDouble ? 2 : 1);
  }
  return cases;
}

function findOutputEnd(lines: readonly string[], begin: number): number {
  const end = lines.findIndex((line, at) => at >= begin && line.trim() === '');
  return end === -1 ? lines.length : end;
}

function findDoubleSeparator(lines: readonly string[], begin: number): number {
  for (let at = begin; at < lines.length; at += 1) if (lines[at] === '----' && lines[at + 1] === '----') return at;
  throw new LockstepError('invalid-input', `line ${begin}: no second pair of ----`);
}

export function parseDirective(directive: string): {
  readonly command: string;
  readonly args: readonly DirectiveArg[];
} {
  const [command = '', ...rest] = directive.match(/[^\s=]+(?:=(?:\([^)]*\)|\S*))?/g) ?? [];
  const args = rest.map((arg) => {
    const equals = arg.indexOf('=');
    if (equals === -1) return { key: arg, values: [] };
    const value = arg.slice(equals + 1).replace(/^\((.*)\)$/s, '$1');
    return {
      key: arg.slice(0, equals),
      values: value === '' ? [] : value.split(/[\s,]+/).filter((part) => part !== ''),
    };
  });
  return { command, args };
}
